package admin

import (
	"io"
	"math"
	"mime/multipart"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"trivet/format/textfile"
	"trivet/storage"
	"trivet/web"
)

// form is a submitted form.
type form struct {
	url.Values
	files *multipart.Form // nil if the form is not multipart
	zone  *time.Location  // the visitor's time zone
}

func (f form) text(name string) string { return strings.TrimSpace(f.Get(name)) }

// file returns the text of a required upload.
func (f form) file(name string) (string, error) {
	text, err := f.optional(name)
	if err == nil && text == "" {
		err = invalid("admin.form-files")
	}
	return text, err
}

// optional returns the text of an uploaded key or the like, or "" if there is none.
func (f form) optional(name string) (string, error) {
	content, err := f.upload(name)
	if err != nil {
		return "", err
	}

	text, err := textfile.DecodeSecret([]byte(content))
	return string(text), web.CharsetRefusal(err)
}

// upload returns the content of an upload, or "" if there is none.
func (f form) upload(name string) (string, error) {
	if f.files == nil || len(f.files.File[name]) == 0 {
		return "", nil
	}
	file, err := f.files.File[name][0].Open()
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(file) // bounded by the request's size limit
	return string(text), err
}

// list splits a field at white space, commas and semicolons.
func (f form) list(name string) []string {
	return strings.FieldsFunc(f.Get(name), func(r rune) bool { return strings.ContainsRune(" ,;\r\n\t", r) })
}

// address and addresses take addresses as people paste them, with names.
func (f form) address(name string) string     { return web.Address(f.Get(name)) }
func (f form) addresses(name string) []string { return web.Addresses(f.Get(name)) }

func (f form) on(name string) bool { return f.Get(name) != "" }

// omitUnchanged deletes from in the fields that are absent from the form or set to "unchanged".
func (f form) omitUnchanged(in object, fields ...string) object {
	for _, name := range fields {
		if !f.Has(name) || f.Get(name) == "unchanged" {
			delete(in, name)
		}
	}
	return in
}

// overlay copies values into in, for those fields that were filled in.
func (f form) overlay(in, values object) object {
	for name, value := range values {
		if f.text(name) != "" {
			in[name] = value
		}
	}
	return in
}

// whole parses a non-negative integer. An empty field gives 0.
func (f form) whole(name string) (int64, error) {
	text := f.text(name)
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, invalid("admin.form-whole", text)
	}
	return n, nil
}

// limit parses a non-negative integer. An empty field gives -1.
func (f form) limit(name string) (int64, error) {
	if f.text(name) == "" {
		return -1, nil
	}
	return f.whole(name)
}

// share parses a percentage as a probability from 0 to 1. An empty field gives 0.
func (f form) share(name string) (float64, error) {
	n, err := f.number(name)
	if err != nil || n < 0 || n > 100 {
		return 0, invalid("admin.form-percent", f.text(name))
	}
	return n / 100, nil
}

// number parses a finite decimal number. An empty field gives 0.
func (f form) number(name string) (float64, error) {
	if f.text(name) == "" {
		return 0, nil
	}
	n, err := strconv.ParseFloat(f.text(name), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return 0, invalid("admin.form-number", f.text(name))
	}
	return n, nil
}

// maxMegabytes is the largest size that a form accepts.
const maxMegabytes = 1 << 40

// sizeInBytes parses a size in megabytes and returns bytes. An empty field gives 0.
func (f form) sizeInBytes(name string) (int64, error) {
	n, err := f.number(name)
	switch {
	case n < 0:
		return 0, invalid("admin.form-whole", f.text(name))
	case n > maxMegabytes:
		return 0, invalid("admin.form-size", f.text(name))
	}
	return int64(math.Round(n * 1e6)), err
}

// megabytes formats a size for a form field, exactly, so that saving the form does not change it.
// Zero gives "".
func megabytes(bytes int64) string {
	if bytes == 0 {
		return ""
	}
	return strconv.FormatFloat(float64(bytes)/1e6, 'f', -1, 64)
}

// maxHours is the longest duration that a form accepts: 100 years.
const maxHours = 100 * 366 * 24

// hours parses a whole number of hours. An empty field gives 0.
func (f form) hours(name string) (time.Duration, error) {
	n, err := f.whole(name)
	if n > maxHours {
		return 0, invalid("admin.form-hours", n)
	}
	return time.Duration(n) * time.Hour, err
}

// day parses a date as midnight in the visitor's time zone. An empty field gives the zero time.
func (f form) day(name string) (time.Time, error) {
	if f.text(name) == "" {
		return time.Time{}, nil
	}
	t, err := time.ParseInLocation(time.DateOnly, f.text(name), f.zone)
	if err != nil {
		return t, invalid("admin.form-day", f.text(name))
	}
	return t, nil
}

// moment parses a date like day, but returns before, with its time of day, if the date is
// unchanged.
func (f form) moment(name string, before time.Time) (time.Time, error) {
	if f.text(name) == before.In(f.zone).Format(time.DateOnly) {
		return before, nil
	}
	return f.day(name)
}

// network parses an address or a network. An IPv6 address stands for its /64.
func network(text string) (netip.Prefix, error) {
	if a, err := netip.ParseAddr(text); err == nil {
		return storage.Network(a), nil
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		return p, invalid("admin.form-network", text)
	}
	return p.Masked(), nil
}

// invalid returns a KindInvalid error with a catalogue text.
func invalid(key string, args ...any) error {
	return web.Refusal(storage.KindInvalid, key, args...)
}
