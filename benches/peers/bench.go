package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"runtime"
	"sort"
	"strings"
	"time"
)

// pass is one run over the whole workload.
type pass func() (tally, error)

// tally is the number of kept and dropped series. With the same rules, both peers must return the same tally.
type tally struct {
	Kept    int `json:"kept"`
	Dropped int `json:"dropped"`
}

// cases are the available benchmarks. Their functions are in the files bench_*.go.
var cases = []struct {
	name    string
	prepare func(*workload) (pass, error)
}{
	{"prometheus-relabel", prometheusRelabel},
	{"prometheus-built", prometheusBuilt},
	{"prometheus-full", prometheusFull},
	{"prometheus-warm", prometheusWarm},
	{"prometheus-protobuf", prometheusProtobuf},
	{"expfmt-proxy", expfmtProxy},
	{"vm-relabel", vmRelabel},
	{"vm-full", vmFull},
	{"vm-sums", vmSums},
}

// measurement is a line of output. Times are medians of the rounds, in CPU time: on a shared machine, elapsed time
// would also measure other processes.
type measurement struct {
	Case    string `json:"case"`
	Rounds  int    `json:"rounds"`
	Passes  int    `json:"passes_per_round"`
	Payload int    `json:"payload_bytes"`
	Series  int    `json:"series"`
	tally
	NsPerSeries    float64 `json:"ns_per_series"`
	BytesPerSecond float64 `json:"bytes_per_second"`
	// Spread is (slowest - fastest) / median.
	Spread              float64 `json:"spread"`
	AllocsPerSeries     float64 `json:"allocs_per_series"`
	AllocBytesPerSeries float64 `json:"alloc_bytes_per_series"`
}

// minimumRound is the shortest duration of a round. Shorter rounds would measure the clock and the scheduler.
const minimumRound = 200 * time.Millisecond

func bench(args []string) error {
	var names []string
	for _, known := range cases {
		names = append(names, known.name)
	}
	flags := flag.NewFlagSet("hcp-peers bench", flag.ContinueOnError)
	chosen := flags.String("case", "all", "cases to measure, separated by commas: "+strings.Join(names, ", "))
	rules := flags.String("rules", "", "file with relabel rules: a list, in Prometheus' YAML")
	payload := flags.String("payload", "", "file with the exposition, text 0.0.4")
	prebuilt := flags.String("labels", "", "file with label sets instead of a payload, for the relabel cases: JSON lines [[name, value], ..]")
	le := flags.String("le", "prometheus3", "how Prometheus' rules see le and quantile: prometheus3 (normalized), or raw (as written, like VictoriaMetrics)")
	expect := flags.String("expect", "", "fail unless each case keeps and drops these numbers of series: KEPT/DROPPED")
	rounds := flags.Int("rounds", 7, "measured rounds, after one that warms up")
	turns := flags.Bool("turns", false, "measure one case in turns with the caller: each line of input is the length of a round in nanoseconds")
	cpu := flags.Int("cpu", -1, "the core to run on; -1 is the last")
	if err := flags.Parse(args); errors.Is(err, flag.ErrHelp) {
		return nil
	} else if err != nil {
		return err
	}
	if err := pinTo(*cpu); err != nil {
		return err
	}
	load, err := readWorkload(*rules, *payload, *prebuilt, *le)
	if err != nil {
		return err
	}
	if *turns {
		return takeTurns(*chosen, load)
	}
	if *chosen != "all" {
		names = strings.Split(*chosen, ",")
	}
	for _, name := range names {
		measured, err := measureCase(name, load, *rounds)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		got := fmt.Sprintf("%d/%d", measured.Kept, measured.Dropped)
		if *expect != "" && *expect != got {
			return fmt.Errorf("%s: kept/dropped %s, expected %s", name, got, *expect)
		}
		if err := json.NewEncoder(os.Stdout).Encode(measured); err != nil {
			return err
		}
	}
	return nil
}

// takeTurns prints the tally of a pass that warms up, and then measures a round whenever the caller asks for one.
func takeTurns(name string, load *workload) error {
	run, err := prepare(name, load)
	if err != nil {
		return err
	}
	seen, err := run()
	if err != nil {
		return err
	}
	runtime.GC()
	return converse(seen, func(length time.Duration) (any, error) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		series, took := 0.0, time.Duration(0)
		for start := worked(); took < length; took = worked() - start {
			if again, err := run(); err != nil || again != seen {
				return nil, errors.Join(err, fmt.Errorf("counted %+v, then %+v", seen, again))
			}
			series += float64(seen.Kept + seen.Dropped)
		}
		runtime.ReadMemStats(&after)
		allocations := float64(after.Mallocs - before.Mallocs)
		return measurement{Case: name, tally: seen, NsPerSeries: float64(took) / series, AllocsPerSeries: allocations / series}, nil
	})
}

func measureCase(name string, load *workload, rounds int) (*measurement, error) {
	run, err := prepare(name, load)
	if err != nil {
		return nil, err
	}
	return measure(name, run, len(load.payload), rounds)
}

func prepare(name string, load *workload) (pass, error) {
	for _, known := range cases {
		if known.name == name {
			return known.prepare(load)
		}
	}
	return nil, errors.New("unknown case; run `hcp-peers bench --help`")
}

func measure(name string, run pass, payload, rounds int) (*measurement, error) {
	warm := worked()
	seen, err := run()
	if err != nil {
		return nil, err
	}
	passes := 1 + int(minimumRound/max(worked()-warm, time.Microsecond))
	series := seen.Kept + seen.Dropped
	if series == 0 || rounds < 1 {
		return nil, errors.New("no series or no rounds: nothing to measure")
	}
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	times := make([]float64, rounds)
	for round := range times {
		start := worked()
		for range passes {
			again, err := run()
			if err != nil {
				return nil, err
			}
			if again != seen {
				return nil, fmt.Errorf("counted %+v, then %+v", seen, again)
			}
		}
		times[round] = (worked() - start).Seconds() / float64(passes)
	}
	runtime.ReadMemStats(&after)
	sort.Float64s(times)
	median := (times[(rounds-1)/2] + times[rounds/2]) / 2
	total := float64(series) * float64(passes*rounds)
	return &measurement{
		Case: name, Rounds: rounds, Passes: passes, Payload: payload, Series: series, tally: seen,
		NsPerSeries:         rounded(median * 1e9 / float64(series)),
		BytesPerSecond:      math.Round(float64(payload) / median),
		Spread:              rounded((times[rounds-1] - times[0]) / median),
		AllocsPerSeries:     rounded(float64(after.Mallocs-before.Mallocs) / total),
		AllocBytesPerSeries: rounded(float64(after.TotalAlloc-before.TotalAlloc) / total),
	}, nil
}

func rounded(figure float64) float64 { return math.Round(figure*1000) / 1000 }
