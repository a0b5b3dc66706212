package rules

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/pelletier/go-toml/v2"

	"trivet/format/textfile"
	"trivet/internal/base/tomlflag"
)

// MaxBytes is the size limit of a rules file.
const MaxBytes = 256 << 10

// Decode decodes TOML into v and rejects unknown keys.
func Decode(text []byte, v any) error {
	if len(text) > MaxBytes {
		return fmt.Errorf("more than %d bytes", MaxBytes)
	}
	text, err := textfile.DecodeSecret(text)
	if err != nil {
		return err
	}

	err = toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields().Decode(v)
	if unknown, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		line, _ := unknown.Errors[0].Position()
		return fmt.Errorf("line %d: unknown key %s", line,
			strings.Join(unknown.Errors[0].Key(), "."))
	}
	if wrong, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ := wrong.Position()
		return fmt.Errorf("line %d: %s", line, strings.TrimPrefix(tomlflag.Describe(wrong, text), "toml: "))
	}
	return err
}

// Size is a number of bytes, written as "500kB" or "25MiB".
type Size int64

// UnmarshalText implements [encoding.TextUnmarshaler].
func (s *Size) UnmarshalText(text []byte) error {
	n, err := humanize.ParseBytes(string(text))
	if err != nil || n == 0 || n > math.MaxInt64 {
		return fmt.Errorf("invalid size %q; write 500kB or 25MiB", text)
	}
	*s = Size(n)
	return nil
}

func (s Size) String() string { return humanize.IBytes(uint64(s)) }

// Duration is written as "90s" or "12h".
type Duration struct{ time.Duration }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (d *Duration) UnmarshalText(text []byte) (err error) {
	if d.Duration, err = time.ParseDuration(string(text)); err != nil || d.Duration <= 0 {
		return fmt.Errorf("invalid duration %q; write 90s or 12h", text)
	}
	return nil
}

// Rate is a number of requests in a period, written as "30/min". The zero value is no limit.
type Rate struct {
	Count  int           `toml:"-"`
	Period time.Duration `toml:"-"`
}

var periods = map[string]time.Duration{"s": time.Second, "min": time.Minute,
	"h": time.Hour, "hour": time.Hour, "day": 24 * time.Hour}

// UnmarshalText implements [encoding.TextUnmarshaler].
func (r *Rate) UnmarshalText(text []byte) error {
	number, unit, _ := strings.Cut(string(text), "/")
	count, err := strconv.Atoi(number)
	if err != nil || count < 1 || periods[unit] == 0 {
		return fmt.Errorf("invalid rate %q; write 5/s, 30/min, 100/h or 500/day", text)
	}
	*r = Rate{count, periods[unit]}
	return nil
}
