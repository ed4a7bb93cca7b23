// Reads a JSON string from each line of the input, and prints how Go parses it, as JSON. The tests of `pausedUntil`
// compare their results with it.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"time"
	"unicode/utf8"
)

// The results of Go's parsers for one text.
type answer struct {
	Bool     *bool `json:"bool"`     // strconv.ParseBool
	Second   int64 `json:"second"`   // time.Parse(time.RFC3339), in seconds since 1970
	Nano     int   `json:"nano"`     // the nanoseconds within that second
	Time     bool  `json:"time"`     // true if time.Parse accepts the text
	Admitted bool  `json:"admitted"` // true if the CRD's validation accepts the text
}

var dated = regexp.MustCompile(`^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}.*$`)

func read(text string) (a answer) {
	if value, err := strconv.ParseBool(text); err == nil {
		a.Bool = &value
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		a.Time, a.Second, a.Nano = true, at.Unix(), at.Nanosecond()
	}
	switch text {
	case "true", "false", "True", "False":
		a.Admitted = true
	default:
		a.Admitted = dated.MatchString(text) && utf8.RuneCountInString(text) <= 35
	}
	return a
}

func run() error {
	lines := bufio.NewScanner(os.Stdin)
	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()
	encoder := json.NewEncoder(out)
	for lines.Scan() {
		var text string
		if err := json.Unmarshal(lines.Bytes(), &text); err != nil {
			return err
		}
		if err := encoder.Encode(read(text)); err != nil {
			return err
		}
	}
	return lines.Err()
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
