package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
)

// scrapeTimeout is the longest time that the exporter waits for the next scrape.
const scrapeTimeout = time.Minute

// exporter serves the families of a payload with client_golang's handler, as kube-apiserver, etcd and the kubelet do. It
// renders, compresses and writes each scrape anew, so a reader gets the bytes at the pace of a real target.
//
// It prints its address. For each line of input, it lets the waiting scrape proceed, waits for the next one, and prints
// its own CPU time in nanoseconds. So the caller can read clocks between two scrapes.
func exporter(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: hcp-peers exporter PAYLOAD")
	}
	payload, err := os.Open(args[0])
	if err != nil {
		return err
	}
	defer payload.Close()
	var families []*dto.MetricFamily
	var now int64
	err = eachFamily(payload, func(family *dto.MetricFamily) error {
		for _, metric := range family.Metric {
			// Prometheus would refuse the recorded timestamps as too old.
			if metric.TimestampMs != nil {
				metric.TimestampMs = &now
			}
		}
		families = append(families, family)
		return nil
	})
	if err != nil {
		return err
	}
	gather := func() ([]*dto.MetricFamily, error) { return families, nil }
	handler := promhttp.HandlerFor(prometheus.GathererFunc(gather), promhttp.HandlerOpts{})
	arrivals := make(chan chan struct{})
	var rendering sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		turn := make(chan struct{})
		arrivals <- turn
		<-turn
		rendering.Lock()
		defer rendering.Unlock()
		now = time.Now().UnixMilli()
		handler.ServeHTTP(w, request)
	}))
	waiting := make(chan struct{})
	return converse(server.Listener.Addr().String(), func(any) (any, error) {
		close(waiting)
		select {
		case waiting = <-arrivals:
			return worked(), nil
		case <-time.After(scrapeTimeout):
			return nil, errors.New("no scrape has arrived for a minute; see the messages of Prometheus above")
		}
	})
}
