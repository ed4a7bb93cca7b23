package main

import (
	"os"
	"path/filepath"
	"testing"
)

// TestMain lets the case expfmt-proxy start this program as its site.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "site" {
		main()
		return
	}
	m.Run()
}

// The numbers of kept series follow from the two spellings of le: only the raw spelling "3" matches a rule, not "3.0".
const exposition = `# TYPE apiserver_request_duration_seconds histogram
apiserver_request_duration_seconds_bucket{le="0.1"} 1
apiserver_request_duration_seconds_bucket{le="0.15"} 1
apiserver_request_duration_seconds_bucket{le="3"} 1
apiserver_request_duration_seconds_bucket{le="+Inf"} 1
# TYPE etcd_server_up gauge
etcd_server_up 1
up 1
`

func TestTheCasesAgree(t *testing.T) {
	payload := filepath.Join(t.TempDir(), "payload.prom")
	if err := os.WriteFile(payload, []byte(exposition), 0o600); err != nil {
		t.Fatal(err)
	}
	for le, kept := range map[string]int{"raw": 3, "prometheus3": 4} {
		load, err := readWorkload("testdata/seed-kube-apiserver.yaml", payload, "", le)
		if err != nil {
			t.Fatal(err)
		}
		for _, known := range cases {
			want := tally{Kept: kept, Dropped: 6 - kept}
			if known.name == "vm-relabel" || known.name == "vm-full" {
				want = tally{Kept: 3, Dropped: 3}
			}
			if known.name == "prometheus-protobuf" || known.name == "expfmt-proxy" {
				// expfmt adds _sum and _count, and its bounds are numbers.
				want = tally{Kept: 6, Dropped: 2}
			}
			if known.name == "expfmt-proxy" {
				want.Dropped = 0 // The site subtracts the lines that it gets from those that it serves.
			}
			run, err := known.prepare(load)
			if err != nil {
				t.Fatalf("%s: %v", known.name, err)
			}
			for range 2 {
				if got, err := run(); err != nil || got != want {
					t.Errorf("%s, le %s: %+v, %v; want %+v", known.name, le, got, err, want)
				}
			}
		}
	}
}
