package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"trivet/internal/base/durable"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/transfer"
)

// Download posts a request to the node and saves the response as a new file. The file appears at
// path only when it is complete.
func (c *Invocation) Download(ctx context.Context, route string, in any, path string) error {
	return transfer.Reserve(ctx, c.Dir).Guard(ctx, path, func(ctx context.Context) error {
		return c.download(ctx, route, in, path)
	})
}

func (c *Invocation) download(ctx context.Context, route string, in any, path string) error {
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("%s already exists; nothing was written", path)
	}
	file, err := os.CreateTemp(filepath.Dir(path), ".trivet-export-*")
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	response, err := control.NewClient(c.Dir).Post(ctx, route, in)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.Header.Get("Content-Type") != control.MediaFile {
		return control.ReadRefusal(response)
	}
	n, err := io.Copy(file, response.Body)
	if err := errors.Join(err, file.Sync()); err != nil {
		return fmt.Errorf("%s was not written: %w; see the log of the node", path, err)
	}
	if err := durable.Replace(file.Name(), path); err != nil {
		return err
	}
	return c.Print(map[string]any{"file": path, "bytes": n},
		Line("wrote %s to %s", config.Size(n).Rounded(), path))
}
