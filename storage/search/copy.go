package search

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"trivet/internal/base/crypt"
)

// errReplaced interrupts indexing when another node's index has been received.
var errReplaced = errors.New("search: the index is being replaced")

func (x *Index) incoming() string { return x.dir + ".incoming" }

// AwaitOpen waits until [Index.Run] has opened the stored segments.
func (x *Index) AwaitOpen(ctx context.Context) error {
	select {
	case <-x.opened:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Send writes the segments as a tar archive, for [Index.Receive] on another node of the cluster.
func (x *Index) Send(w io.Writer) error {
	files, err := x.reopenSegments()
	archive := tar.NewWriter(w)
	for _, f := range files {
		defer f.Close()
		if err == nil {
			err = sendFile(archive, f)
		}
	}
	if err != nil {
		return err
	}
	return archive.Close()
}

// reopenSegments opens the segments' files again, so that a merge does not affect them.
func (x *Index) reopenSegments() (files []crypt.File, err error) {
	x.mu.RLock()
	defer x.mu.RUnlock()
	for _, s := range x.segments {
		f, err := crypt.Open(filepath.Join(x.dir, s.name()))
		if err != nil {
			return files, err
		}
		files = append(files, f)
	}
	return files, nil
}

func sendFile(archive *tar.Writer, f crypt.File) error {
	info, err := f.Stat()
	if err == nil {
		err = archive.WriteHeader(&tar.Header{Name: info.Name(), Size: info.Size()})
	}
	if err == nil {
		_, err = io.Copy(archive, f)
	}
	return err
}

// Receive stores the output of [Index.Send]. If accept then returns nil, [Index.Run] continues from
// that index. accept must wait until this node has all messages that the sender had.
func (x *Index) Receive(r io.Reader, accept func() error) error {
	err := errors.Join(os.RemoveAll(x.incoming()), os.MkdirAll(x.incoming(), 0o700))
	for archive := tar.NewReader(r); err == nil; {
		err = x.receiveFile(archive)
	}
	if err == io.EOF {
		err = accept()
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(x.incoming()))
	}
	x.received.Store(true)
	return nil
}

func (x *Index) receiveFile(archive *tar.Reader) error {
	header, err := archive.Next()
	if err != nil {
		return err
	}
	if _, ok := parseSpan(header.Name); !ok {
		return fmt.Errorf("unexpected file %q in a search index", header.Name)
	}
	f, err := crypt.OpenFile(filepath.Join(x.incoming(), header.Name), os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, archive)
	return errors.Join(err, f.Close())
}

// replace switches to the received segments. Opening them checks their CRCs.
func (x *Index) replace() error {
	x.received.Store(false)
	x.close()
	return errors.Join(os.RemoveAll(x.dir), os.Rename(x.incoming(), x.dir), x.open())
}
