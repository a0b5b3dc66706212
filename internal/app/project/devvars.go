package project

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// assignment matches a line of a dotenv file, which may be blank. A quoted value may span lines.
var assignment = lazyregexp.New(`^[ \t]*(?:(?:export +)?(\w+)[ \t]*=[ \t]*` +
	`(?:"((?:\\"|[^"])*)"|'([^']*)'|([^#\n]*?)))?[ \t]*(?:#.*)?(?:\n|$)`)

// DevVars returns the values for development in a folder's .dev.vars, if it has that file.
func DevVars(files fs.FS, o Options) (map[string]string, error) {
	name := path.Join(path.Dir(o.Config), ".dev.vars")
	if _, err := fs.Stat(files, name+"."+o.Env); err == nil {
		name += "." + o.Env
	}
	content, err := readText(files, name, maxConfig)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	values := map[string]string{}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))
	for at := 0; at < len(text); {
		m := assignment.FindStringSubmatch(text[at:])
		if m == nil {
			return nil, fmt.Errorf("%s:%d: write NAME=VALUE",
				name, 1+strings.Count(text[:at], "\n"))
		}
		at += len(m[0])
		if m[1] != "" {
			values[m[1]] = strings.ReplaceAll(m[2], `\n`, "\n") + m[3] + m[4]
		}
	}
	return values, nil
}
