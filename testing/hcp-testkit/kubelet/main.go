// The server of a kubelet, as far as tests need it: port-forward, exec and logs.
//
// Kubernetes' own streaming code speaks the protocol. The pods are files in a directory:
//
//	NAMESPACE/POD/address                 the loopback address on which the pod's processes listen
//	NAMESPACE/POD/CONTAINER.pid           the process of the last run
//	NAMESPACE/POD/CONTAINER.log           the output of the last run
//	NAMESPACE/POD/CONTAINER.previous.log  the output of the last run that has ended
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kubelet/pkg/cri/streaming/portforward"
)

// The defaults of a kubelet.
const (
	idleTimeout           = 4 * time.Hour
	streamCreationTimeout = 30 * time.Second
)

// pods is the directory with the files of all pods.
type pods string

func main() {
	port := flag.Int("port", 0, "the port on 127.0.0.1")
	cert := flag.String("cert", "", "the serving certificate")
	key := flag.String("key", "", "the key of the certificate")
	dir := flag.String("pods", "", "the directory with the files of the pods")
	flag.Parse()

	http.HandleFunc("/portForward/{namespace}/{pod}", pods(*dir).servePortForward)
	http.HandleFunc("/exec/{namespace}/{pod}/{container}", pods(*dir).serveExec)
	http.HandleFunc("/containerLogs/{namespace}/{pod}/{container}", pods(*dir).serveLogs)
	log.Fatal(http.ListenAndServeTLS(fmt.Sprintf("127.0.0.1:%d", *port), *cert, *key, nil))
}

func podOf(request *http.Request) string {
	return filepath.Join("/", request.PathValue("namespace"), request.PathValue("pod"))
}

func (p pods) serveLogs(writer http.ResponseWriter, request *http.Request) {
	name := filepath.Base(request.PathValue("container"))
	if request.URL.Query().Get("previous") == "true" {
		name += ".previous"
	}
	http.ServeFile(writer, request, filepath.Join(string(p), podOf(request), name+".log"))
}

func (p pods) servePortForward(writer http.ResponseWriter, request *http.Request) {
	options, err := portforward.NewV4Options(request)
	if err != nil {
		http.Error(writer, err.Error(), http.StatusBadRequest)
		return
	}
	portforward.ServePortForward(writer, request, p, podOf(request), "", options,
		idleTimeout, streamCreationTimeout, portforward.SupportedProtocols)
}

// PortForward does the work of the container runtime: it copies between the stream and a port of the pod.
func (p pods) PortForward(_ context.Context, pod string, _ types.UID, port int32, stream io.ReadWriteCloser) error {
	text, err := os.ReadFile(filepath.Join(string(p), pod, "address"))
	if err != nil {
		return fmt.Errorf("the pod has no sandbox: %w", err)
	}
	address, err := netip.ParseAddr(string(text))
	if err != nil || !address.IsLoopback() {
		return fmt.Errorf("%q is no loopback address", text)
	}
	connection, err := net.Dial("tcp", netip.AddrPortFrom(address, uint16(port)).String())
	if err != nil {
		return err
	}
	defer connection.Close()
	ended := make(chan error, 2)
	pump := func(to io.Writer, from io.Reader) {
		_, err := io.Copy(to, from)
		ended <- err
	}
	go pump(connection, stream)
	go pump(stream, connection)
	return <-ended
}
