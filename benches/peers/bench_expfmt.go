package main

import (
	"bufio"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"os"
	"os/exec"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/relabel"
)

// expfmtProxy is a proxy in the usual style of Go: it parses families with expfmt, applies Prometheus' rules and writes
// the rest. A pass is one scrape by a site. Like ours, it uses TLS and gzip on both sides, and gzip's fastest level.
func expfmtProxy(load *workload) (pass, error) {
	rules, err := prometheusRules(load.rules)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	command := exec.Command(self, "site", load.payloadFile)
	command.Stderr = os.Stderr
	in, inErr := command.StdinPipe()
	out, outErr := command.StdoutPipe()
	if err := errors.Join(inErr, outErr, command.Start()); err != nil {
		return nil, err
	}
	questions, answers := json.NewEncoder(in), json.NewDecoder(out)
	var address siteAddress
	if err := answers.Decode(&address); err != nil {
		return nil, err
	}
	proxy, err := address.serve(func(w io.Writer, client *http.Client) error {
		response, err := client.Get(address.Target)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return filterText(response.Body, rules, w)
	})
	return func() (seen tally, _ error) {
		err := errors.Join(questions.Encode([]string{proxy.URL}), answers.Decode(&seen))
		return seen, err
	}, err
}

func filterText(text io.Reader, rules []*relabel.Config, out io.Writer) error {
	compressed, err := gzip.NewWriterLevel(out, gzip.BestSpeed)
	if err != nil {
		return err
	}
	buffered := bufio.NewWriterSize(compressed, 32<<10)
	err = eachFamily(text, func(family *dto.MetricFamily) (err error) {
		if filterFamily(family, rules); len(family.Metric) > 0 {
			_, err = expfmt.MetricFamilyToText(buffered, family)
		}
		return err
	})
	return errors.Join(err, buffered.Flush(), compressed.Close())
}

// filterFamily applies the rules once to each metric, and once to each bucket.
func filterFamily(family *dto.MetricFamily, rules []*relabel.Config) {
	builder := labels.NewBuilder(labels.EmptyLabels())
	family.Metric = slices.DeleteFunc(family.Metric, func(metric *dto.Metric) bool {
		builder.Reset(labels.EmptyLabels())
		builder.Set(model.MetricNameLabel, family.GetName())
		for _, label := range metric.Label {
			builder.Set(label.GetName(), label.GetValue())
		}
		kept := relabel.ProcessBuilder(builder, rules...)
		if histogram := metric.Histogram; kept && histogram != nil {
			builder.Set(model.MetricNameLabel, family.GetName()+"_bucket")
			histogram.Bucket = slices.DeleteFunc(histogram.Bucket, func(bucket *dto.Bucket) bool {
				builder.Set(model.BucketLabel, labels.FormatOpenMetricsFloat(bucket.GetUpperBound()))
				return !relabel.ProcessBuilder(builder, rules...)
			})
		}
		return !kept
	})
}

// toProtobuf converts text to protobuf. Like client_golang, it leaves out the bucket +Inf.
func toProtobuf(text io.Reader, out io.Writer) error {
	encoder := expfmt.NewEncoder(out, expfmt.NewFormat(expfmt.TypeProtoDelim))
	return eachFamily(text, func(family *dto.MetricFamily) error {
		for _, metric := range family.Metric {
			if histogram := metric.Histogram; histogram != nil {
				histogram.Bucket = slices.DeleteFunc(histogram.Bucket, func(bucket *dto.Bucket) bool {
					return math.IsInf(bucket.GetUpperBound(), 1)
				})
			}
		}
		return encoder.Encode(family)
	})
}

func eachFamily(text io.Reader, visit func(*dto.MetricFamily) error) error {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(text)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(families)) {
		if err := visit(families[name]); err != nil {
			return err
		}
	}
	return nil
}
