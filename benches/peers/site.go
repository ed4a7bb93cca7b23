package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// scrapers is the number of scrapes that run at the same time.
const scrapers = 16

// siteAddress is the first line that a site prints.
type siteAddress struct {
	Target      string `json:"target"`
	Certificate string `json:"certificate"`
	Key         string `json:"key"`
}

// scraped is the answer to a list of URLs.
type scraped struct {
	tally
	P99Millis float64 `json:"p99_millis"`
}

// site plays both neighbours of a proxy, in a process of its own, so that their work does not count. It serves a
// payload with TLS and gzip on loopback, and scrapes each list of URLs that it reads from its input.
func site(args []string) error {
	if len(args) != 1 {
		return errors.New("usage: hcp-peers site PAYLOAD")
	}
	payload, err := os.ReadFile(args[0])
	if err != nil {
		return err
	}
	total, err := countSamples(bytes.NewReader(payload))
	if err != nil {
		return err
	}
	folder, err := os.MkdirTemp("", "hcp-peers-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(folder)
	address := siteAddress{Certificate: filepath.Join(folder, "tls.crt"), Key: filepath.Join(folder, "tls.key")}
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err = writer.Write(payload)
	if err := errors.Join(err, writer.Close(), address.writeIdentity()); err != nil {
		return err
	}
	target, err := address.serve(func(w io.Writer, _ *http.Client) error {
		_, err := w.Write(compressed.Bytes())
		return err
	})
	if err != nil {
		return err
	}
	address.Target = target.URL + "/metrics"
	client := target.Client()
	client.Transport.(*http.Transport).MaxIdleConnsPerHost = scrapers
	return converse(address, func(urls []string) (any, error) { return scrapeAll(client, urls, total) })
}

// converse prints a greeting, and then answers each line of its input. All lines are JSON.
func converse[Question any](greeting any, answer func(Question) (any, error)) error {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for line := greeting; ; {
		err := out.Encode(line)
		if err != nil {
			return err
		}
		var question Question
		if err := in.Decode(&question); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if line, err = answer(question); err != nil {
			return err
		}
	}
}

func (address siteAddress) writeIdentity() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "hcp-peers"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(24 * time.Hour),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(address.Certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}), 0o600),
		os.WriteFile(address.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600),
	)
}

// serve starts a server with the site's certificate. body writes compressed text, and gets a client that trusts the site.
func (address siteAddress) serve(body func(io.Writer, *http.Client) error) (*httptest.Server, error) {
	identity, err := tls.LoadX509KeyPair(address.Certificate, address.Key)
	if err != nil {
		return nil, err
	}
	var server *httptest.Server
	server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", textType)
		w.Header().Set("Content-Encoding", "gzip")
		if err := body(w, server.Client()); err != nil {
			panic(err) // The server logs this, and closes the connection.
		}
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{identity}}
	server.StartTLS()
	return server, nil
}

func scrapeAll(client *http.Client, urls []string, total int) (result scraped, _ error) {
	kept, millis, errs := make([]int, len(urls)), make([]float64, len(urls)), make([]error, len(urls))
	var group sync.WaitGroup
	for first := range scrapers {
		group.Go(func() {
			for at := first; at < len(urls); at += scrapers {
				start := time.Now()
				kept[at], errs[at] = scrape(client, urls[at])
				millis[at] = time.Since(start).Seconds() * 1e3
			}
		})
	}
	group.Wait()
	for _, count := range kept {
		result.Kept += count
		result.Dropped += total - count
	}
	slices.Sort(millis)
	result.P99Millis = millis[len(millis)*99/100]
	return result, errors.Join(errs...)
}

func scrape(client *http.Client, url string) (int, error) {
	response, err := client.Get(url)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK || !response.Uncompressed {
		return 0, fmt.Errorf("%s: status %s, gzip %t", url, response.Status, response.Uncompressed)
	}
	return countSamples(response.Body)
}

func countSamples(text io.Reader) (count int, _ error) {
	lines := bufio.NewScanner(text)
	for lines.Scan() {
		if line := lines.Bytes(); len(line) > 0 && line[0] != '#' {
			count++
		}
	}
	return count, lines.Err()
}
