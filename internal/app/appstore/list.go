package appstore

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"trivet/storage"
)

const (
	pageRows = 100
	// maxListing is the size in bytes at which a listing ends early.
	maxListing = 2 << 20
)

type listOptions struct {
	Prefix, Delimiter, StartAfter, Cursor string
	Limit                                 int
}

// listing is the result of a list. It has a cursor if there is more.
type listing struct {
	Objects  []*object `json:"objects"`
	Prefixes []string  `json:"prefixes"`
	Cursor   string    `json:"cursor,omitempty"`

	from string // the least key that may follow
	size int
}

// successor returns the least key after another.
func successor(key string) string { return key + "\x01" }

func (c *call) list() (any, error) { return c.listOf(c.store, c.listOptions) }

func (c *call) listOf(store string, options listOptions) (*listing, error) {
	cursor, err := base64.RawURLEncoding.DecodeString(options.Cursor)
	if err != nil {
		return nil, errors.New("invalid cursor; pass the one of the previous page")
	} else if options.Limit < 1 || options.Limit > maxKeys {
		return nil, fmt.Errorf("the limit must be from 1 to %d", maxKeys)
	}
	l := &listing{Objects: []*object{}, Prefixes: []string{}, from: max(options.Prefix, string(cursor))}
	if options.StartAfter != "" {
		l.from = max(l.from, successor(options.StartAfter))
	}
	for consistency := storage.ConsistencyLinearizable; ; consistency = storage.ConsistencySession {
		rows, err := c.db.query(c.ctx, consistency,
			sql(objectColumns+liveObjects+"AND name >= $3 AND name < $4 ORDER BY name LIMIT $5",
				store, c.db.Now().Unix(), l.from, options.Prefix+lastRune, int64(pageRows)))
		for i := 0; i < len(rows) && err == nil && l.Cursor == ""; i++ {
			err = l.add(rows[i], options)
		}
		if err != nil || len(rows) < pageRows || l.Cursor != "" {
			return l, err
		}
	}
}

func (l *listing) add(row []any, options listOptions) error {
	key := as[string](row[0])
	if key < l.from { // within the last prefix
		return nil
	}
	o, err := scanObject(row)
	folder, _, delimited := strings.Cut(strings.TrimPrefix(key, options.Prefix), options.Delimiter)
	switch l.size += len(key) + len(as[string](row[4])); {
	case len(l.Objects)+len(l.Prefixes) == options.Limit || l.size > maxListing:
		l.Cursor = base64.RawURLEncoding.EncodeToString([]byte(l.from))
	case delimited && options.Delimiter != "":
		prefix := options.Prefix + folder + options.Delimiter
		l.Prefixes, l.from = append(l.Prefixes, prefix), prefix+lastRune
	default:
		l.Objects, l.from = append(l.Objects, o), successor(key)
	}
	return err
}
