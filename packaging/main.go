// Command packaging builds the files of a release: archives, .deb and .rpm packages and an OCI
// image. The same commit and Go version give the same bytes. `make package` runs it. It is a
// separate module, so that its libraries are not dependencies of Trivet.
package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	log.SetFlags(0)
	version := flag.String("version", "", "version of the release; empty: one that names the commit")
	archs := flag.String("arch", "amd64,arm64", "architectures to build for")
	out := flag.String("out", "../bin/package", "output directory, which must not exist")
	binary := flag.String("image-of", "", "write only the image's root.tar and config.json, for this binary")
	flag.Parse()

	var err error
	if *binary != "" {
		err = (&release{source: "..", out: *out}).writeImageParts(*binary)
	} else {
		err = makeRelease("..", *version, strings.Split(*archs, ","), *out)
	}
	if err != nil {
		log.Fatal("packaging: ", err)
	}
}

func makeRelease(source, version string, archs []string, out string) error {
	work, err := os.MkdirTemp("", "trivet-package-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	r := &release{source: source, work: work, out: out, version: version, archs: archs}
	for _, step := range []func() error{r.makeOut, r.identify, r.compile, r.document,
		r.writeArchives, r.writePackages, r.writeImage, r.writeChecksums} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (r *release) makeOut() error {
	if err := os.MkdirAll(filepath.Dir(r.out), 0o755); err != nil {
		return err
	}
	return os.Mkdir(r.out, 0o755)
}

func (r *release) write(name string, data []byte) error {
	r.checksums += fmt.Sprintf("%x  %s\n", sha256.Sum256(data), name)
	return os.WriteFile(filepath.Join(r.out, name), data, 0o644)
}

func (r *release) writeChecksums() error { return r.write("SHA256SUMS", []byte(r.checksums)) }
