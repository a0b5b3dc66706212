package tomlflag

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
)

// Describe returns the text of an error from decoding a document. The parser names only the first byte of an
// unexpected character, so that a no-break space would be called "U+00C2 'Â'".
func Describe(err error, document []byte) string {
	syntax, ok := errors.AsType[*toml.DecodeError](err)
	if !ok {
		return err.Error()
	}

	row, column := syntax.Position()
	lines := bytes.Split(document, []byte("\n"))
	if row > len(lines) || column > len(lines[row-1]) {
		return err.Error()
	}

	rest := bytes.TrimPrefix(lines[row-1][column-1:], []byte(`\`))
	r, size := utf8.DecodeRune(rest)
	if size < 2 {
		return err.Error()
	}

	name := fmt.Sprintf("%#U", r)
	if unicode.Is(unicode.Zs, r) {
		name += " (a no-break or other special space)"
	}
	if before, after, named := strings.Cut(err.Error(), fmt.Sprintf("%#U", rest[0])); named {
		return before + name + after
	}
	return err.Error() + ", but found " + name
}
