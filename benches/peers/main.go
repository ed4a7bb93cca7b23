// Command hcp-peers runs the code of Prometheus and VictoriaMetrics, so that hcp-metrics can be compared with it. Two
// oracles return results, and a benchmark measures the speed.
package main

import (
	"fmt"
	"os"
	"runtime/debug"
)

const usage = `Usage: hcp-peers COMMAND

  relabel-oracle   reads rules and label sets as JSON lines, answers with Prometheus' verdicts
  parse-oracle     reads expositions as JSON lines, answers with what Prometheus' parsers yield
  bench            measures both peers on one core; hcp-peers bench --help
  site             serves a payload and scrapes proxies, for the benchmarks of proxies
  exporter         renders a payload for each scrape, with the handler of client_golang
  protobuf         converts an exposition from text to protobuf
  version          the versions of the peers
`

func main() {
	if len(os.Args) < 2 {
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	var err error
	switch command, args := os.Args[1], os.Args[2:]; command {
	case "relabel-oracle":
		err = serve(os.Stdin, os.Stdout, answerRelabel)
	case "parse-oracle":
		err = serve(os.Stdin, os.Stdout, answerParse)
	case "bench":
		err = bench(args)
	case "site":
		err = site(args)
	case "exporter":
		err = exporter(args)
	case "protobuf":
		err = toProtobuf(os.Stdin, os.Stdout)
	case "version", "--version":
		fmt.Println(versions())
	default:
		err = fmt.Errorf("unknown command %q\n%s", command, usage)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "hcp-peers:", err)
		os.Exit(1)
	}
}

// versions returns the versions of the peers, which go.mod pins.
func versions() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown: built without module support"
	}
	text := ""
	for _, module := range info.Deps {
		switch module.Path {
		case "github.com/prometheus/prometheus":
			text += "prometheus " + module.Version + "\n"
		case "github.com/VictoriaMetrics/VictoriaMetrics":
			text += "victoriametrics " + module.Version + "\n"
		}
	}
	return text + info.GoVersion
}
