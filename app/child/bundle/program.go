package bundle

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/go-sourcemap/sourcemap"
)

// Name is the program's file name in stack traces.
const Name = "bundle.js"

const maxFrames = 20

// separator ends the source map, which is JSON and so contains no NUL byte.
var separator = []byte{0}

var position = regexp.MustCompile(regexp.QuoteMeta(Name) + `:(\d+):(\d+)`)

// Program is the parsed output of [Upload].
type Program struct {
	Code []byte

	unparsed []byte
	sources  *sourcemap.Consumer
}

// Open splits the output of [Upload] into code and source map.
func Open(built []byte) *Program {
	sourceMap, code, _ := bytes.Cut(built, separator)
	return &Program{Code: code, unparsed: sourceMap}
}

// LoadMap parses the source map on its first call.
func (p *Program) LoadMap() {
	if p.unparsed != nil {
		p.sources, _ = sourcemap.Parse("", p.unparsed) // an empty program has none
		p.unparsed = nil
	}
}

// Locate returns the frames of a stack trace that are in the program, with source positions.
func (p *Program) Locate(stack string) string {
	var frames []string
	for frame := range strings.SplitSeq(stack, "\n") {
		at := position.FindStringSubmatch(frame)
		if at == nil || p.sources == nil || len(frames) == maxFrames {
			continue
		}
		line, _ := strconv.Atoi(at[1])
		column, _ := strconv.Atoi(at[2])
		if file, _, line, column, ok := p.sources.Source(line, column-1); ok {
			file = plainNames.Replace(file)
			source := fmt.Sprintf("%s:%d:%d", file, line, column+1)
			frames = append(frames, strings.Replace(frame, at[0], source, 1))
		}
	}
	return strings.Join(frames, "\n")
}
