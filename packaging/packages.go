package main

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const description = "Mail server and replicated SQL databases in one binary"

// family holds the details of the distributions that share a package format.
type family struct {
	packager nfpm.Packager
	useradd  string // the dependency that provides useradd
	zsh      string
}

var families = []family{
	{deb.Default, "passwd", "share/zsh/vendor-completions/_trivet"},
	{rpm.DefaultRPM, "/usr/sbin/useradd", zsh},
}

func (r *release) writePackages() error {
	for _, arch := range r.archs {
		for _, f := range families {
			if err := r.writePackage(arch, f); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *release) writePackage(arch string, f family) (err error) {
	info := nfpm.WithDefaults(&nfpm.Info{Name: "trivet", Arch: arch, Version: r.version,
		Section: "mail", Priority: "optional", Maintainer: "The Trivet authors",
		Description: description, License: "Apache-2.0", MTime: r.time})
	info.RPM.BuildHost, info.Depends = "localhost", []string{f.useradd}
	info.Scripts.PostInstall = filepath.Join(r.source, "packaging/scripts/postinstall")
	info.Scripts.PreRemove = filepath.Join(r.source, "packaging/scripts/preremove")
	if info.Contents, err = r.contents(arch, f); err != nil {
		return err
	}
	var out bytes.Buffer
	if err := f.packager.Package(info, &out); err != nil {
		return err
	}
	return r.write(f.packager.ConventionalFileName(info), out.Bytes())
}

// contents stages the package's files on disk, where nfpm reads them.
func (r *release) contents(arch string, of family) (all files.Contents, err error) {
	for path, f := range r.files(arch, "/usr") {
		switch path {
		case manual:
			path, f.data = path+".gz", gzipped(f.data)
		case zsh:
			path = of.zsh
		}
		staged := filepath.Join(r.work, fmt.Sprint("file-", len(all)))
		if err := os.WriteFile(staged, f.data, 0o600); err != nil {
			return nil, err
		}
		all = append(all, &files.Content{Source: staged, Destination: "/usr/" + path,
			FileInfo: &files.ContentFileInfo{Mode: fs.FileMode(f.mode), MTime: r.time}})
	}
	return all, nil
}
