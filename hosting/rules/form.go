package rules

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
)

const (
	maxForms = 50
	// MaxFormBytes is the default and maximum of a form's max-body.
	MaxFormBytes = 8 << 20
)

// Form configures the handling of a POST to a path. [Parse] fills in the defaults.
type Form struct {
	Path     string   `toml:"path"`
	Table    string   `toml:"table"`
	Mail     string   `toml:"mail"` // empty: no mail is sent
	Subject  string   `toml:"subject"`
	Then     string   `toml:"then"`   // the page to redirect to afterwards
	Fields   []string `toml:"fields"` // columns in addition to those found in the pages
	Required []string `toml:"required"`
	Files    *int     `toml:"files"` // how many may be attached
	MaxBody  Size     `toml:"max-body"`
	Rate     Rate     `toml:"rate"`       // rate limit for each client
	Total    Rate     `toml:"total-rate"` // rate limit for all clients together
}

var notInName = regexp.MustCompile(`[^\pL\pN]+`)

// SQLName converts any text to a table or column name. The result never begins with _.
func SQLName(text string) string {
	return strings.Trim(notInName.ReplaceAllString(strings.ToLower(text), "_"), "_")
}

func (f *Form) complete() error {
	f.Table = cmp.Or(f.Table, SQLName(strings.TrimSuffix(f.Path, ".html")), "form")
	f.Files, f.MaxBody = cmp.Or(f.Files, new(5)), cmp.Or(f.MaxBody, MaxFormBytes)
	f.Rate = cmp.Or(f.Rate, Rate{20, time.Hour})
	f.Total = cmp.Or(f.Total, Rate{1000, 24 * time.Hour})
	switch {
	case f.Path == "" || strings.Contains(f.Path, "*"):
		return errors.New("path is required and cannot contain *")
	case f.Table != SQLName(f.Table):
		return fmt.Errorf("invalid table %q; use lower-case letters, digits and _", f.Table)
	case f.MaxBody < 0 || f.MaxBody > MaxFormBytes:
		return fmt.Errorf("max-body must be at most %v", Size(MaxFormBytes))
	case *f.Files < 0:
		return errors.New("files must be 0 or more")
	}
	return cmp.Or(checkPath("path", f.Path), checkPath("then", f.Then))
}

// Form returns the form for a path, or nil. A trailing slash is ignored.
func (c *Config) Form(path string) *Form {
	for _, f := range c.Forms {
		if strings.TrimSuffix(f.Path, "/") == strings.TrimSuffix(path, "/") {
			return f
		}
	}
	return nil
}

func (c *Config) completeForms() error {
	if len(c.Forms) > maxForms {
		return fmt.Errorf("more than %d forms", maxForms)
	}
	for i, f := range c.Forms {
		if err := f.complete(); err != nil {
			return fmt.Errorf("form %d: %w", i+1, err)
		}
		if c.Form(f.Path) != f {
			return fmt.Errorf("two forms have the path %s", f.Path)
		}
	}
	return nil
}
