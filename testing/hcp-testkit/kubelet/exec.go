package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
	protocols "k8s.io/apimachinery/pkg/util/remotecommand"
	terminal "k8s.io/client-go/tools/remotecommand"
	"k8s.io/kubelet/pkg/cri/streaming/remotecommand"
	exits "k8s.io/utils/exec"
)

func (p pods) serveExec(writer http.ResponseWriter, request *http.Request) {
	options, err := remotecommand.NewOptions(request)
	if err != nil {
		http.Error(writer, err.Error(), http.StatusBadRequest)
		return
	}
	remotecommand.ServeExec(writer, request, p, podOf(request), "", filepath.Base(request.PathValue("container")),
		request.URL.Query()["command"], options, idleTimeout, streamCreationTimeout, protocols.SupportedStreamingProtocols)
}

// ExecInContainer does the work of the container runtime: it runs a command with the mounts and variables of a container.
func (p pods) ExecInContainer(ctx context.Context, pod string, _ types.UID, container string, words []string,
	stdin io.Reader, stdout, stderr io.WriteCloser, _ bool, _ <-chan terminal.TerminalSize, _ time.Duration) error {
	pid, err := os.ReadFile(filepath.Join(string(p), pod, container+".pid"))
	if err != nil {
		return fmt.Errorf("container not found: %w", err)
	}
	variables, err := os.ReadFile(filepath.Join("/proc", string(pid), "environ"))
	if err != nil || !strings.Contains(string(variables), "HOSTNAME="+filepath.Base(pod)+"\x00") {
		return errors.New("container is not running")
	}
	enter := []string{"--target", string(pid), "--user", "--mount", "--preserve-credentials", "--"}
	command := exec.CommandContext(ctx, "nsenter", append(enter, words...)...)
	command.Env = strings.Split(strings.TrimSuffix(string(variables), "\x00"), "\x00")
	command.Stdout, command.Stderr = stdout, stderr
	if stdin != nil {
		// A runtime reports the exit of the command even if the client keeps its input open.
		input, err := command.StdinPipe()
		if err != nil {
			return err
		}
		go func() {
			defer input.Close()
			_, _ = io.Copy(input, stdin)
		}()
	}
	err = command.Run()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exits.CodeExitError{Err: err, Code: exit.ExitCode()}
	}
	return err
}
