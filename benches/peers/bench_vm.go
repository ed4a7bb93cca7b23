package main

import (
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/VictoriaMetrics/VictoriaMetrics/lib/bytesutil"
	"github.com/VictoriaMetrics/VictoriaMetrics/lib/prompb"
	"github.com/VictoriaMetrics/VictoriaMetrics/lib/promrelabel"
	"github.com/VictoriaMetrics/VictoriaMetrics/lib/protoparser/prometheus"
	"github.com/VictoriaMetrics/VictoriaMetrics/lib/protoparser/protoparserutil"
	"github.com/VictoriaMetrics/VictoriaMetrics/lib/streamaggr"
)

// vmRelabel applies the rules to copies of existing label sets, because VictoriaMetrics changes labels in place.
func vmRelabel(load *workload) (pass, error) {
	rules, err := promrelabel.ParseRelabelConfigsData(load.rules)
	if err != nil {
		return nil, err
	}
	sets, err := vmSets(load)
	if err != nil {
		return nil, err
	}
	var work []prompb.Label
	return func() (seen tally, _ error) {
		for _, set := range sets {
			work = append(work[:0], set...)
			work = rules.Apply(work, 0)
			seen.count(len(work) > 0)
		}
		return seen, nil
	}, nil
}

// vmFull parses and relabels the payload in blocks of 64 KiB on one core, like a scrape in stream mode.
func vmFull(load *workload) (pass, error) {
	if len(load.payload) == 0 {
		return nil, errors.New("needs --payload")
	}
	rules, err := promrelabel.ParseRelabelConfigsData(load.rules)
	if err != nil {
		return nil, err
	}
	var work []prompb.Label
	return vmBlocks(load.payload, func(rows []prometheus.Row, seen *tally) {
		for i := range rows {
			work = appendLabels(work[:0], &rows[i])
			work = rules.Apply(work, 0)
			seen.count(len(work) > 0)
		}
	}), nil
}

// vmSums parses the payload like vmFull, and pushes it into stream aggregation. The rules are a configuration of
// stream aggregation. Aggregated series count as dropped. Writing the totals is not measured.
func vmSums(load *workload) (pass, error) {
	aggregators, err := streamaggr.LoadFromData(load.rules, func([]prompb.TimeSeries) {}, nil, "bench")
	if err != nil {
		return nil, err
	}
	var labels []prompb.Label
	var samples []prompb.Sample
	var series []prompb.TimeSeries
	var matches []uint32
	return vmBlocks(load.payload, func(rows []prometheus.Row, seen *tally) {
		labels, samples, series = labels[:0], samples[:0], series[:0]
		now := time.Now().UnixMilli()
		for i := range rows {
			first := len(labels)
			labels = appendLabels(labels, &rows[i])
			samples = append(samples, prompb.Sample{Value: rows[i].Value, Timestamp: now})
			series = append(series, prompb.TimeSeries{Labels: labels[first:], Samples: samples[i:]})
		}
		matches = aggregators.Push(series, matches)
		for _, match := range matches {
			seen.count(match == 0)
		}
	}), nil
}

// vmBlocks returns a pass that parses the payload in blocks of 64 KiB, and gives the rows of each block to take.
func vmBlocks(payload []byte, take func([]prometheus.Row, *tally)) pass {
	var block, tail []byte
	var rows prometheus.Rows
	return func() (seen tally, err error) {
		reader := bytes.NewReader(payload)
		for {
			block, tail, err = protoparserutil.ReadLinesBlock(reader, block, tail)
			if errors.Is(err, io.EOF) {
				return seen, nil
			}
			if err != nil {
				return seen, err
			}
			rows.UnmarshalWithErrLogger(bytesutil.ToUnsafeString(block), func(text string) { err = errors.New(text) })
			if err != nil {
				return seen, err
			}
			take(rows.Rows, &seen)
		}
	}
}

func vmSets(load *workload) (sets [][]prompb.Label, err error) {
	for _, pairs := range load.sets {
		set := make([]prompb.Label, len(pairs))
		for i, pair := range pairs {
			set[i] = prompb.Label{Name: pair[0], Value: pair[1]}
		}
		sets = append(sets, set)
	}
	var rows prometheus.Rows
	rows.UnmarshalWithErrLogger(string(load.payload), func(text string) { err = errors.New(text) })
	for i := range rows.Rows {
		sets = append(sets, appendLabels(nil, &rows.Rows[i]))
	}
	return sets, err
}

func appendLabels(set []prompb.Label, row *prometheus.Row) []prompb.Label {
	set = append(set, prompb.Label{Name: "__name__", Value: row.Metric})
	for _, tag := range row.Tags {
		set = append(set, prompb.Label{Name: tag.Key, Value: tag.Value})
	}
	return set
}
