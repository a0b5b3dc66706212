package main

import (
	"archive/tar"
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/klauspost/compress/gzip"
)

// tree maps paths to files. The path of a directory ends with a slash.
type tree map[string]file

type file struct {
	mode  int64
	owner int
	data  []byte
}

func (t tree) tar(prefix string, at time.Time) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, path := range slices.Sorted(maps.Keys(t)) {
		f := t[path]
		if err := w.WriteHeader(&tar.Header{Name: prefix + path, Mode: f.mode, Uid: f.owner,
			Gid: f.owner, Size: int64(len(f.data)), ModTime: at}); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

func gzipped(data []byte) []byte {
	var out bytes.Buffer // writes to it never fail
	w := gzip.NewWriter(&out)
	w.Write(data)
	w.Close()
	return out.Bytes()
}

// writeArchives writes the tar archives, which are meant to be unpacked into /usr/local.
func (r *release) writeArchives() error {
	for _, arch := range r.archs {
		name := fmt.Sprintf("trivet-%s-linux-%s", r.version, arch)
		archive, err := r.files(arch, "/usr/local").tar(name+"/", r.time)
		if err != nil {
			return err
		}
		if err := r.write(name+".tar.gz", gzipped(archive)); err != nil {
			return err
		}
	}
	return nil
}
