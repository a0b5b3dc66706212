package app

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"trivet/app/wire"
	"trivet/internal/app/workers"
)

// MaxSource is the size limit in bytes of a source file, and of a program with its source map.
const MaxSource = 32 * mebibyte

const (
	buildCPU    = 20 * time.Second
	buildWall   = 5 * time.Minute
	buildMemory = 512 * mebibyte
)

var errBuildLimit = errors.New("the build exceeds 20 s of processor time, 512 MiB of memory or " +
	"32 MiB of output; import less, or upload what 'trivet site pack' makes")

// Sources are the files of a deployment.
type Sources struct {
	Entry    string
	Names    []string
	Bundling workers.Bundling
	Read     func(name string) ([]byte, error)
}

// Build compiles and bundles sources in a child, one build at a time, and returns the program.
func (p *Pool) Build(ctx context.Context, s Sources) ([]byte, error) {
	p.building.Lock()
	defer p.building.Unlock()
	ctx, cancel := context.WithTimeout(ctx, buildWall)
	defer cancel()
	child, err := spawn(ctx, p.executable)
	if err != nil {
		return nil, err
	}
	last, err := feed(child, s)
	death := child.reap(errBuildLimit)
	switch last.Op {
	case wire.Built:
		return last.Body, nil
	case wire.Fail:
		return nil, errors.New(printable(string(last.Body), maxText))
	case wire.Done:
		return nil, errBuildLimit
	}
	return nil, cmp.Or(err, death)
}

// feed sends a child the source files that it requests, and returns its final frame, if any.
func feed(child *pipes, s Sources) (wire.Frame, error) {
	setup := wire.Setup{
		StartCPU: buildCPU, ChildMemory: buildMemory, Entry: s.Entry, Files: s.Names,
		Bundling: s.Bundling,
	}
	wire.Write(child.in, wire.Frame{Op: wire.Build, Head: encode(setup)})
	for sent := 0; child.in.Flush() == nil; {
		f, err := wire.Read(child.out, MaxSource)
		if errors.Is(err, wire.ErrTooLarge) {
			return f, errBuildLimit
		}
		if f.Op != wire.Source || !slices.Contains(s.Names, string(f.Body)) {
			return f, nil
		}
		content, err := s.Read(string(f.Body))
		if err != nil {
			return f, err
		}
		if sent += callCost + len(content); sent > buildMemory {
			return f, errBuildLimit
		}
		wire.Write(child.in, wire.Frame{Op: wire.Reply, Body: content})
	}
	return wire.Frame{}, nil
}
