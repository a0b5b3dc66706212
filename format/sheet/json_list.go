package sheet

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// jsonList is a list of objects within an object of JSON, as web services deliver their records.
type jsonList struct {
	Key  string `json:"key"` // with dots between the keys of nested objects: data.orders
	Rows int    `json:"rows"`
}

// WholeObject, in place of the key of a list, asks for an object of JSON as one row.
const WholeObject = "."

// Limits of the search for lists.
const (
	maxLists     = 20
	maxListDepth = 8
	longestPath  = 200
)

var errNoList = errors.New("there is no list under the key")

// inspectJSON is [Inspect] for JSON. It looks for lists first, since reading a long one as a cell takes much memory.
func inspectJSON(file io.ReadSeeker, o Options) (*Layout, error) {
	lists, hasMore := findLists(file, o.Charset)
	if err := rewind(file); err != nil {
		return nil, err
	}

	isOpen := false
	switch {
	case o.List == WholeObject:
		o.List = ""
	case o.List == "" && len(lists) > 0 && !o.hasColumnFor(lists[0]):
		o.List = lists[0].Key
		isOpen = hasMore || len(lists) > 1
	}

	l, err := inspect(file, o)
	if err != nil && len(lists) > 0 && (o.List == "" || errors.Is(err, errNoList)) {
		return nil, fmt.Errorf("%w; --list %q imports the %d objects under that key as rows", err, lists[0].Key, lists[0].Rows)
	}
	if err != nil {
		return nil, err
	}

	l.Lists, l.isListOpen = lists, isOpen
	return l, nil
}

// hasColumnFor reports whether the table takes a list in one cell, so that its object is a row.
func (o Options) hasColumnFor(list jsonList) bool {
	outermost, _, _ := strings.Cut(list.Key, ".")
	return o.targetOf(outermost) != newColumn
}

// findLists returns the lists of a file that is one valid object, the longest first, and whether it has other values
// too. The reading of the records reports what is wrong with other files.
func findLists(file io.Reader, charset string) (all []jsonList, hasMore bool) {
	f, err := openJSON(file, Dialect{Charset: charset}, nil)
	if err != nil || f.isResult || f.inArray || f.in.PeekKind() != '{' {
		return nil, false
	}

	if f.collectLists("", &all) != nil {
		return nil, false
	}
	if _, err := f.in.ReadToken(); err != io.EOF {
		return nil, false
	}

	slices.SortStableFunc(all, func(a, b jsonList) int { return cmp.Compare(b.Rows, a.Rows) })
	return all, f.hasMore
}

// collectLists reads an object, and adds its lists to all.
func (f *jsonFile) collectLists(prefix string, all *[]jsonList) error {
	if _, err := f.in.ReadToken(); err != nil {
		return err
	}

	for {
		token, err := f.in.ReadToken()
		if err != nil || token.Kind() == '}' {
			return err
		}

		key, rows, isNested := prefix+token.String(), 0, false
		switch kind := f.in.PeekKind(); {
		case key == "", len(key) > longestPath, len(*all) == maxLists:
			err = f.in.SkipValue()
		case kind == '{' && f.in.StackDepth() < maxListDepth:
			isNested = true
			err = f.collectLists(key+".", all)
		case kind == '[':
			rows, err = f.countObjects()
		default:
			err = f.in.SkipValue()
		}

		if err != nil {
			return err
		}
		if rows > 0 {
			*all = append(*all, jsonList{key, rows})
		}
		f.hasMore = f.hasMore || rows == 0 && !isNested
	}
}

// countObjects reads an array, and returns its length if it has only objects.
func (f *jsonFile) countObjects() (int, error) {
	if _, err := f.in.ReadToken(); err != nil {
		return 0, err
	}

	rows, onlyObjects := 0, true
	for ; f.in.PeekKind() != ']'; rows++ {
		f.limit.N = maxRecord
		onlyObjects = onlyObjects && f.in.PeekKind() == '{'
		if err := f.in.SkipValue(); err != nil {
			return 0, err
		}
	}

	if _, err := f.in.ReadToken(); err != nil || !onlyObjects {
		return 0, err
	}
	return rows, nil
}

// enterList reads the next object of the file up to the first record of its list. A file may have several, such as the
// pages of one answer, and each must have the list. It returns io.EOF after the last.
func (f *jsonFile) enterList() error {
	token, err := f.in.ReadToken()
	switch {
	case err != nil:
		return err
	case token.Kind() == ']':
		return f.readEnd()
	case token.Kind() == '{':
		if found, err := f.seek(f.list); found || err != nil {
			return err
		}
	}

	if f.line > 1 {
		return fmt.Errorf("%w %q in the part of the file after record %d", errNoList, f.list, f.line-1)
	}
	return fmt.Errorf("%w %q", errNoList, f.list)
}

// seek reads the members of an object until it is within the array at a path, or past the object's end.
func (f *jsonFile) seek(path string) (found bool, _ error) {
	for !found {
		token, err := f.in.ReadToken()
		if err != nil || token.Kind() == '}' {
			return false, err
		}

		key := token.String()
		rest, isAbove := strings.CutPrefix(path, key+".")
		switch kind := f.in.PeekKind(); {
		case kind == '[' && key == path:
			found = true
			_, err = f.in.ReadToken()
		case kind == '{' && isAbove:
			if _, err = f.in.ReadToken(); err == nil {
				found, err = f.seek(rest)
			}
		default:
			err = f.skipValue()
		}

		if err != nil {
			return false, err
		}
	}
	return true, nil
}

// skipValue skips a value. An array may be longer than a record.
func (f *jsonFile) skipValue() error {
	if f.in.PeekKind() != '[' {
		return f.in.SkipValue()
	}

	_, err := f.countObjects()
	return err
}

// nextList reads the rest of the objects around a list that has ended, and enters the next one.
func (f *jsonFile) nextList() error {
	top := 0
	if f.inArray {
		top = 1
	}

	for f.in.StackDepth() > top {
		token, err := f.in.ReadToken()
		if err == nil && token.Kind() != '}' {
			err = f.skipValue()
		}
		if err != nil {
			return err
		}
	}
	return f.enterList()
}
