package app

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
)

// fetchCall is an outgoing HTTP request made by the application.
type fetchCall struct {
	Method, URL, Redirect string
	Fields                fields
}

func (e *event) request(ctx context.Context, c fetchCall, body []byte) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, c.Method, c.URL, bytes.NewReader(body))
	if err == nil {
		e.setFields(r.Header, c.Fields)
		r.Header.Del("Accept-Encoding") // applications see bodies decoded
	}
	return r, err
}

func (e *event) fetch(c fetchCall, body []byte) (reply, error) {
	request, err := e.request(e.ctx, c, body)
	if err := errors.Join(err, e.spend(Fetches, 1)); err != nil {
		return reply{}, err
	}
	client := http.Client{Transport: e.Transport}
	client.CheckRedirect = func(next *http.Request, _ []*http.Request) error {
		switch c.Redirect {
		case "manual":
			return http.ErrUseLastResponse
		case "error":
			return errors.New("the response is a redirect")
		}
		next.Header.Del("Referer")
		return e.spend(Fetches, 1)
	}
	// The rest of a URL is often a secret.
	target := c.Method + " " + request.URL.Scheme + "://" + request.URL.Host
	response, err := client.Do(request)
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return reply{span: target}, fmt.Errorf("%s: %w", target, failure.Err)
	}
	return e.received(response, target, nil), nil
}

// received converts an HTTP response to a reply for the child.
func (e *event) received(r *http.Response, target string, file http.Header) reply {
	head := map[string]any{"status": r.StatusCode, "statusText": http.StatusText(r.StatusCode),
		"url": r.Request.URL.String(), "redirected": r.Request.Response != nil,
		"fields": e.fieldsOf(r.Header)}
	empty := r.StatusCode == http.StatusNoContent || r.StatusCode == http.StatusResetContent ||
		r.StatusCode == http.StatusNotModified || r.Request.Method == http.MethodHead
	if empty {
		r.Body.Close()
	} else {
		head["stream"] = e.offer(r.Body, file)
	}
	return reply{head: head, span: fmt.Sprint(target, " ", r.StatusCode)}
}

// files serves env.FILES.fetch. A download that is passed on may outlast the wall time.
func (e *event) files(c fetchCall, body []byte) (reply, error) {
	request, err := e.request(context.WithoutCancel(e.ctx), c, body)
	if err != nil {
		return reply{}, err
	}
	if e.gzip && request.Header.Get("Range") == "" {
		request.Header.Set("Accept-Encoding", "gzip")
	}
	response := serveInProcess(e.public, request)
	file := http.Header{"Content-Length": response.Header["Content-Length"]}
	if request.Header.Get("Accept-Encoding") != "" && response.Header["Content-Encoding"] != nil {
		file["Content-Encoding"] = response.Header["Content-Encoding"]
		response.Header.Del("Content-Encoding")
		response.Header.Del("Content-Length")
	}
	return e.received(response, c.Method+" "+request.URL.Path, file), nil
}

// serveInProcess runs handler and returns its response as soon as the header is written.
func serveInProcess(handler http.Handler, r *http.Request) *http.Response {
	reader, writer := io.Pipe()
	w := &pipedResponse{body: writer, header: http.Header{}, ready: make(chan struct{}),
		response: &http.Response{Request: r, Body: reader}}
	go func() {
		defer func() {
			if cause := recover(); cause != nil { // recover from a panic, as an HTTP server would
				w.WriteHeader(http.StatusInternalServerError)
				writer.CloseWithError(fmt.Errorf("serve a file: %v", cause))
			}
		}()
		handler.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		writer.Close()
	}()
	<-w.ready
	return w.response
}

type pipedResponse struct {
	header   http.Header
	body     io.Writer
	response *http.Response
	ready    chan struct{}
}

func (w *pipedResponse) Header() http.Header { return w.header }

func (w *pipedResponse) WriteHeader(status int) {
	if w.response.StatusCode == 0 {
		w.response.StatusCode, w.response.Header = status, w.header.Clone()
		close(w.ready)
	}
}

func (w *pipedResponse) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(p)
}
