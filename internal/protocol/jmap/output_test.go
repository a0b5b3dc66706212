package jmap_test

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
)

// streaming adds the method Long/get, whose list has a text of some size and then calls finish.
func streaming(f *jmaptest.Fixture, size int, finish func() error) {
	list := jsonstream.List(func(add func(any) error) error { return cmp.Or(add(strings.Repeat("a", size)), finish()) })
	f.Server.Add(jmap.Module{URI: jmap.Core, Methods: map[string]jmap.Method{
		"Long/get": func(context.Context, *jmap.Call) (any, error) { return jmap.Record{"list": list}, nil }}})
}

const (
	longGet = `{"using":["` + jmap.Core + `"],"methodCalls":[["Long/get",{},"0"]]}`
	asJSON  = "Content-Type: application/json"
)

func TestEarlyFailureReplacesResponse(t *testing.T) {
	f := jmaptest.New(t)
	streaming(f, 1000, func() error { return memory.ErrBusy })
	f.Ann.Calls("Long/get {}", "Core/echo {}", "Long/get {}").
		Want(`[["error",{"type":"serverUnavailable"},"0"],["Core/echo",{},"1"],["error","*","2"]]`)
}

// TestLateFailureBreaksConnection also shows that a response is sent before it is complete.
func TestLateFailureBreaksConnection(t *testing.T) {
	f := jmaptest.New(t)
	received := make(chan error, 1)
	streaming(f, 300<<10, func() error { return <-received })
	r := f.Ann.Open("POST", jmap.APIPath, longGet, asJSON, "Accept-Encoding: identity")
	defer r.Body.Close()
	received <- memory.ErrBusy
	if body, err := io.ReadAll(r.Body); err == nil || json.Valid(body) {
		t.Errorf("the response looks complete: %v", err)
	}
}

func TestCompression(t *testing.T) {
	f := jmaptest.New(t)
	streaming(f, 1<<20, func() error { return nil })
	for accepted, want := range map[string]string{"br, gzip": "gzip", "gzip;q=0": "", "identity": ""} {
		r := f.Ann.Do(http.StatusOK, "POST", jmap.APIPath, longGet, asJSON, "Accept-Encoding: "+accepted)
		if got := r.Header.Get("Content-Encoding"); got != want || (len(r.Body) < 1<<20) != (want != "") {
			t.Errorf("for %s: %d bytes in %q", accepted, len(r.Body), got)
		}
	}
}

func TestTooManyValues(t *testing.T) {
	jmaptest.New(t).Ann.Do(http.StatusRequestEntityTooLarge, "POST", jmap.APIPath,
		strings.Replace(longGet, "{}", `{"a":[`+strings.Repeat("0,", 1_000_000)+`0]}`, 1), asJSON)
}
