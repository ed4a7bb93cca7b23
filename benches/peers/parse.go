package main

import (
	"fmt"
	"io"
	"math"
	"strconv"
	"unicode/utf8"

	"github.com/prometheus/prometheus/model/exemplar"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/textparse"
)

const (
	textType        = "text/plain; version=0.0.4"
	protobufType    = "application/vnd.google.protobuf"
	openMetricsType = "application/openmetrics-text; version=1.0.0"
)

// parseRequest is an exposition.
type parseRequest struct {
	// Format is "text" or "openmetrics".
	Format string `json:"format"`
	// Body is the exposition, in base64.
	Body []byte `json:"body"`
}

// parseAnswer is the result of Prometheus' parser, up to its first error.
type parseAnswer struct {
	Error  string        `json:"error,omitempty"`
	Panic  string        `json:"panic,omitempty"`
	Series []parseSeries `json:"series,omitempty"`
	// Metadata has the metadata lines in their order.
	Metadata []parseMetadata `json:"metadata,omitempty"`
}

// parseMetadata is a HELP, TYPE or UNIT line.
type parseMetadata struct {
	// Before is the number of series before this line.
	Before int `json:"before"`
	// Entry is "help", "type" or "unit".
	Entry string `json:"entry"`
	// Name is written as in the exposition, with its escapes.
	Name string `json:"name"`
	// Text is the help, the type or the unit.
	Text string `json:"text"`
}

type parseSeries struct {
	// Labels are sorted and normalized by Prometheus. Duplicates are kept.
	Labels [][2]string `json:"labels"`
	// Lossy is true if a name or value is not UTF-8, which JSON cannot represent.
	Lossy bool `json:"lossy,omitempty"`
	// Bits are the bits of the value as a decimal number. They are a string, because JSON numbers are not precise enough.
	Bits string `json:"bits"`
	// Timestamp is in milliseconds.
	Timestamp *int64         `json:"timestamp,omitempty"`
	Exemplar  *parseExemplar `json:"exemplar,omitempty"`
}

type parseExemplar struct {
	Labels    [][2]string `json:"labels"`
	Bits      string      `json:"bits"`
	Timestamp *int64      `json:"timestamp,omitempty"`
}

func answerParse(request *parseRequest) (answer parseAnswer) {
	defer func() {
		if cause := recover(); cause != nil {
			answer.Panic = fmt.Sprint(cause)
		}
	}()
	contentType := textType
	if request.Format == "openmetrics" {
		contentType = openMetricsType
	}
	parser, err := textparse.New(request.Body, contentType, nil, textparse.ParserOptions{})
	if err != nil {
		return parseAnswer{Error: err.Error()}
	}
	for {
		entry, err := parser.Next()
		if err == io.EOF {
			return answer
		}
		if err != nil {
			answer.Error = err.Error()
			return answer
		}
		before := len(answer.Series)
		switch entry {
		case textparse.EntrySeries:
			answer.Series = append(answer.Series, seriesOf(parser))
		case textparse.EntryHelp:
			name, text := parser.Help()
			answer.Metadata = append(answer.Metadata, metadataOf(before, "help", name, string(text)))
		case textparse.EntryType:
			name, text := parser.Type()
			answer.Metadata = append(answer.Metadata, metadataOf(before, "type", name, string(text)))
		case textparse.EntryUnit:
			name, text := parser.Unit()
			answer.Metadata = append(answer.Metadata, metadataOf(before, "unit", name, string(text)))
		}
	}
}

func seriesOf(parser textparse.Parser) parseSeries {
	_, timestamp, value := parser.Series()
	series := parseSeries{Bits: bitsOf(value)}
	if timestamp != nil {
		copied := *timestamp
		series.Timestamp = &copied
	}
	var set labels.Labels
	parser.Labels(&set)
	series.Labels, series.Lossy = pairsOf(set)
	var found exemplar.Exemplar
	if parser.Exemplar(&found) {
		pairs, lossy := pairsOf(found.Labels)
		series.Lossy = series.Lossy || lossy
		series.Exemplar = &parseExemplar{Labels: pairs, Bits: bitsOf(found.Value)}
		if found.HasTs {
			series.Exemplar.Timestamp = &found.Ts
		}
	}
	return series
}

func metadataOf(before int, entry string, name []byte, text string) parseMetadata {
	return parseMetadata{Before: before, Entry: entry, Name: string(name), Text: text}
}

func pairsOf(set labels.Labels) (pairs [][2]string, lossy bool) {
	pairs = make([][2]string, 0, set.Len())
	set.Range(func(label labels.Label) {
		lossy = lossy || !utf8.ValidString(label.Name) || !utf8.ValidString(label.Value)
		pairs = append(pairs, [2]string{label.Name, label.Value})
	})
	return pairs, lossy
}

func bitsOf(value float64) string {
	return strconv.FormatUint(math.Float64bits(value), 10)
}
