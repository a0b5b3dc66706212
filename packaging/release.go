package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// release holds the state of building one commit into packages.
type release struct {
	source, work, out string
	version, revision string
	stamp             string    // the output of packaging/stamp
	time              time.Time // commit time, used for every file
	archs             []string

	binaries  map[string][]byte // by architecture
	shared    map[string][]byte // the other files, by their path below the prefix
	checksums string
}

// run runs a program in the source directory and returns its standard output.
func (r *release) run(env []string, program string, args ...string) ([]byte, error) {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = r.source, os.Stderr
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", program, strings.Join(args, " "), err)
	}
	return out, nil
}

func (r *release) identify() error {
	out, err := r.run(nil, "sh", "packaging/stamp")
	if err != nil {
		return err
	}
	r.stamp = strings.TrimSpace(string(out))

	var seconds int64
	_, err = fmt.Sscan(strings.ReplaceAll(r.stamp, ",", " "), &r.revision, &seconds)
	if err != nil {
		return errors.New("the commit of this source is unknown; build in a clone, or in the output of git archive")
	}

	// The count of commits depends on the depth of the clone, and a numbered release must not.
	if r.version != "" {
		r.stamp = fmt.Sprintf("%s,%d,0", r.revision, seconds)
	}

	r.revision = r.revision[:12]
	r.time = time.Unix(seconds, 0).UTC()
	return nil
}

// target returns the environment for a build that does not depend on this machine.
func target(system, arch string) []string {
	return []string{"GOOS=" + system, "GOARCH=" + arch, "GOAMD64=v1", "GOARM64=v8.0",
		"CGO_ENABLED=0", "GOFLAGS=-trimpath -buildvcs=false -gcflags=all=-dwarf=false"}
}

func (r *release) build(system, arch string) (path string, err error) {
	path = filepath.Join(r.work, system+"-"+arch)
	flags := "-s -w -X main.stamp=" + r.stamp
	if r.version != "" {
		flags += " -X main.release=" + r.version
	}
	_, err = r.run(target(system, arch), "go", "build", "-ldflags", flags, "-o", path,
		"./cmd/trivet")
	return path, err
}

func (r *release) compile() error {
	r.binaries = map[string][]byte{}
	for _, arch := range r.archs {
		path, err := r.build("linux", arch)
		if err != nil {
			return err
		}
		if r.binaries[arch], err = os.ReadFile(path); err != nil {
			return err
		}
	}
	return nil
}

const (
	manual  = "share/man/man1/trivet.1"
	service = "lib/systemd/system/trivet.service"
	zsh     = "share/zsh/site-functions/_trivet"
)

// printed maps installed paths to the trivet commands that generate them, and copied maps installed
// paths to source files.
var (
	printed = map[string]string{
		manual: "man",
		zsh:    "completion zsh",

		"share/bash-completion/completions/trivet":    "completion bash",
		"share/fish/vendor_completions.d/trivet.fish": "completion fish",
	}
	copied = map[string]string{
		service:                         "cmd/trivet/dist/trivet.service",
		"lib/sysusers.d/trivet.conf":    "cmd/trivet/dist/sysusers.conf",
		"lib/tmpfiles.d/trivet.conf":    "cmd/trivet/dist/tmpfiles.conf",
		"share/doc/trivet/CHANGELOG.md": "CHANGELOG.md",

		"share/trivet/prometheus-rules.yml":   "cmd/trivet/dist/prometheus-rules.yml",
		"share/trivet/grafana-dashboard.json": "cmd/trivet/dist/grafana-dashboard.json",
	}
)

// document collects the files that are the same for all architectures.
func (r *release) document() error {
	trivet, err := r.build(runtime.GOOS, runtime.GOARCH)
	if err != nil {
		return err
	}
	r.shared = map[string][]byte{}
	for path, command := range printed {
		r.shared[path], err = r.run([]string{"TRIVET_DATA="}, trivet, strings.Fields(command)...)
		if err != nil {
			return err
		}
	}
	for path, from := range copied {
		if r.shared[path], err = os.ReadFile(filepath.Join(r.source, from)); err != nil {
			return err
		}
	}
	if r.shared[copyright], err = r.licences(); err != nil {
		return err
	}
	output, err := r.run(nil, trivet, "version")
	if err == nil {
		_, err = fmt.Sscanf(string(output), "trivet %s", &r.version)
	}
	return err
}

// files returns everything that is installed under prefix, by relative path.
func (r *release) files(arch, prefix string) tree {
	t := tree{"bin/trivet": {mode: 0o755, data: r.binaries[arch]}}
	for path, data := range r.shared {
		if path == service {
			data = bytes.ReplaceAll(data, []byte("@BINARY@"), []byte(prefix+"/bin/trivet"))
		}
		t[path] = file{mode: 0o644, data: data}
	}
	return t
}
