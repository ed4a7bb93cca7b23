package main

import (
	"bytes"
	"errors"
	"io"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"
	"github.com/prometheus/prometheus/model/textparse"
	"go.yaml.in/yaml/v2"
)

// prometheusRelabel applies the rules to existing label sets. It reuses one Builder, as a scrape does for each new
// series.
func prometheusRelabel(load *workload) (pass, error) {
	rules, err := prometheusRules(load.rules)
	if err != nil {
		return nil, err
	}
	sets, err := prometheusSets(load)
	if err != nil {
		return nil, err
	}
	builder := labels.NewBuilder(labels.EmptyLabels())
	return func() (seen tally, _ error) {
		for _, set := range sets {
			seen.count(prometheusKeeps(builder, set, rules))
		}
		return seen, nil
	}, nil
}

// prometheusBuilt is like prometheusRelabel, but also builds the remaining labels. It is meant for rules that change
// labels.
func prometheusBuilt(load *workload) (pass, error) {
	rules, err := prometheusRules(load.rules)
	if err != nil {
		return nil, err
	}
	sets, err := prometheusSets(load)
	if err != nil {
		return nil, err
	}
	builder := labels.NewBuilder(labels.EmptyLabels())
	return func() (seen tally, _ error) {
		for _, set := range sets {
			seen.count(prometheusKeeps(builder, set, rules) && !builder.Labels().IsEmpty())
		}
		return seen, nil
	}, nil
}

// prometheusFull parses and relabels every series, as in the first scrape of a target.
func prometheusFull(load *workload) (pass, error) {
	return prometheusScrape(load, load.forPrometheus, textType)
}

// prometheusProtobuf does the same with the payload in protobuf.
func prometheusProtobuf(load *workload) (pass, error) {
	var payload bytes.Buffer
	if err := toProtobuf(bytes.NewReader(load.payload), &payload); err != nil {
		return nil, err
	}
	return prometheusScrape(load, payload.Bytes(), protobufType)
}

func prometheusScrape(load *workload, payload []byte, contentType string) (pass, error) {
	rules, err := prometheusRules(load.rules)
	if err != nil {
		return nil, err
	}
	builder := labels.NewBuilder(labels.EmptyLabels())
	return func() (seen tally, _ error) {
		err := eachSeries(payload, contentType, func(parser textparse.Parser) {
			parser.Series() // The parser of protobuf needs this call to end a summary.
			var set labels.Labels
			parser.Labels(&set)
			seen.count(prometheusKeeps(builder, set, rules))
		})
		return seen, err
	}, nil
}

// prometheusWarm looks up the raw text of each series in a map, as the scrape cache does from the second scrape on. It
// does not parse labels or apply rules.
func prometheusWarm(load *workload) (pass, error) {
	rules, err := prometheusRules(load.rules)
	if err != nil {
		return nil, err
	}
	builder := labels.NewBuilder(labels.EmptyLabels())
	kept := make(map[string]bool)
	return func() (seen tally, _ error) {
		err := eachSeries(load.forPrometheus, textType, func(parser textparse.Parser) {
			raw, _, _ := parser.Series()
			keep, known := kept[string(raw)]
			if !known {
				var set labels.Labels
				parser.Labels(&set)
				keep = prometheusKeeps(builder, set, rules)
				kept[string(raw)] = keep
			}
			seen.count(keep)
		})
		return seen, err
	}, nil
}

func prometheusRules(text []byte) ([]*relabel.Config, error) {
	var rules []*relabel.Config
	if err := yaml.UnmarshalStrict(text, &rules); err != nil {
		return nil, err
	}
	for _, rule := range rules {
		if err := rule.Validate(model.UTF8Validation); err != nil {
			return nil, err
		}
	}
	return rules, nil
}

func prometheusSets(load *workload) (sets []labels.Labels, err error) {
	for _, pairs := range load.sets {
		sets = append(sets, labelsOf(pairs))
	}
	err = eachSeries(load.forPrometheus, textType, func(parser textparse.Parser) {
		var set labels.Labels
		parser.Labels(&set)
		sets = append(sets, set)
	})
	return sets, err
}

// prometheusKeeps only decides whether to keep a series. This is the least work that a filter needs from Prometheus.
func prometheusKeeps(builder *labels.Builder, set labels.Labels, rules []*relabel.Config) bool {
	builder.Reset(set)
	return relabel.ProcessBuilder(builder, rules...)
}

func eachSeries(payload []byte, contentType string, visit func(textparse.Parser)) error {
	parser, err := textparse.New(payload, contentType, labels.NewSymbolTable(), textparse.ParserOptions{})
	if err != nil {
		return err
	}
	for {
		entry, err := parser.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if entry == textparse.EntrySeries {
			visit(parser)
		}
	}
}

func (seen *tally) count(kept bool) {
	if kept {
		seen.Kept++
	} else {
		seen.Dropped++
	}
}
