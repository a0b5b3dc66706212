package project

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/lazyregexp"
)

// maxIgnore is the size limit in bytes of .assetsignore, whose lines are tried on every file.
const maxIgnore = 16 << 10

const maxGlob = 500

// ignoreList holds the lines of a file in the format of .gitignore.
type ignoreList []ignoreRule

type ignoreRule struct {
	pattern          *regexp.Regexp
	negated, folders bool
}

func parseIgnore(text string) (list ignoreList, err error) {
	if strings.ContainsRune(text, 0) {
		return nil, textfile.ErrBinary
	}
	lineEnd := func(r rune) bool { return r == '\n' || r == '\r' }
	for line := range strings.FieldsFuncSeq(text, lineEnd) {
		if line = strings.TrimRight(line, " \t"); line == "" || line[0] == '#' {
			continue
		}
		var rule ignoreRule
		line, rule.negated = strings.CutPrefix(line, "!")
		if line, rule.folders = strings.CutSuffix(line, "/"); !strings.Contains(line, "/") {
			line = "**/" + line
		}
		if rule.pattern, err = compileGlob(strings.TrimPrefix(line, "/")); err != nil {
			return nil, err
		}
		list = append(list, rule)
	}
	return list, nil
}

// ignores reports whether the last matching line excludes a file or folder.
func (l ignoreList) ignores(name string, folder bool) bool {
	for _, rule := range slices.Backward(l) {
		if (folder || !rule.folders) && rule.pattern.MatchString(name) {
			return !rule.negated
		}
	}
	return false
}

var (
	globToken = lazyregexp.New(`\*\*/|/\*\*$|\[[^\]]+\]|\\?.`)
	wildcards = map[string]string{"**/": "(.*/)?", "/**": "/.+", "*": "[^/]*", "?": "[^/]"}
)

// compileGlob converts a pattern for paths. Like wrangler's, it ignores case.
func compileGlob(glob string) (*regexp.Regexp, error) {
	pattern, err := regexp.Compile("(?i)^" + globToken.ReplaceAllStringFunc(glob, func(t string) string {
		switch {
		case wildcards[t] != "":
			return wildcards[t]
		case len(t) > 2 && t[0] == '[':
			return strings.Replace(t, "[!", "[^", 1)
		}
		return regexp.QuoteMeta(strings.TrimPrefix(t, `\`))
	}) + "$")
	if err != nil || len(glob) > maxGlob {
		return nil, fmt.Errorf("invalid pattern %.60q", glob)
	}
	return pattern, nil
}
