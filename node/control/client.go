package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"strings"
	"sync/atomic"

	"trivet/internal/mail/route"
	"trivet/node/datadir"
	"trivet/paging"
)

// Client calls the operations of the node that runs on a data directory.
type Client struct {
	dir    datadir.Dir
	client *http.Client

	releaseFits atomic.Bool // see checkRelease
}

// NewClient returns a client of the node on dir. It connects when it is first used.
func NewClient(dir datadir.Dir) *Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return dialSocket(ctx, dir)
	}
	return &Client{dir: dir, client: &http.Client{Transport: &http.Transport{DialContext: dial}}}
}

// Ask is like [Client.Do], but gives up after [Timeout].
func (c *Client) Ask(ctx context.Context, name string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	return c.Do(ctx, name, in, out)
}

// Do calls an operation and decodes its result into out.
func (c *Client) Do(ctx context.Context, name string, in, out any) error {
	response, err := c.Post(ctx, "/"+name+"?"+paging.From(ctx).Query(), in)
	if err != nil {
		return err
	}
	return ReadResult(response, out)
}

// Upload is like [Client.Do], but streams body to path.
func (c *Client) Upload(ctx context.Context, path string, body io.Reader, out any) error {
	response, err := c.send(ctx, path, body)
	if err != nil {
		return err
	}
	return ReadResult(response, out)
}

// ReadResult decodes a response written by [Respond] into out, and closes the body.
func ReadResult(response *http.Response, out any) error {
	defer response.Body.Close()
	var answer envelope
	if err := json.NewDecoder(io.LimitReader(response.Body, maxResponse)).Decode(
		&answer); err != nil {
		return fmt.Errorf(
			"the node stopped during the request, so its outcome is unknown: %w", err)
	}
	if len(answer.Reach) > 0 && response.Request != nil {
		if into := route.Collected(response.Request.Context()); into != nil {
			*into = append(*into, answer.Reach...)
		}
	}
	if answer.Error != nil {
		return answer.Error.error()
	}
	return json.Unmarshal(answer.Result, out)
}

// ErrNotRunning reports that no node is running on the data directory.
var ErrNotRunning = errors.New("no node runs")

func (c *Client) unreachable(err error) error {
	var network *net.OpError
	dialled := !errors.Is(err, fs.ErrNotExist) && (!errors.As(err, &network) ||
		network.Op != "dial")
	switch {
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("the data directory %s belongs to another user: %w", c.dir, err)
	case dialled:
		return fmt.Errorf("ask the node on %s: %w", c.dir, err)
	}
	if err := c.dir.CheckSetUp(); err != nil {
		return err
	}
	if c.dir == datadir.Default {
		return fmt.Errorf("%w on %s; start the service, or run 'trivet serve'", ErrNotRunning, c.dir)
	}
	return fmt.Errorf("%w on %s; start it with 'trivet serve%s'", ErrNotRunning, c.dir,
		c.dir.Flag())
}

// Post sends in as JSON. The caller closes the body of the response.
func (c *Client) Post(ctx context.Context, path string, in any) (*http.Response, error) {
	body, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	return c.send(ctx, path, strings.NewReader(string(body)))
}

func (c *Client) send(ctx context.Context, path string, body io.Reader) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://control"+path, body)
	if err != nil {
		return nil, err
	}
	if err := c.checkRelease(ctx, request.URL.Path); err != nil {
		return nil, err
	}

	response, err := c.client.Do(request)
	if err != nil {
		return nil, c.unreachable(err)
	}
	return response, nil
}

func dialSocket(ctx context.Context, dir datadir.Dir) (net.Conn, error) {
	path, done, err := shortSocket(dir)
	if err != nil {
		return nil, err
	}
	defer done()
	var dialer net.Dialer
	return dialer.DialContext(ctx, "unix", path)
}
