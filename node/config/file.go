package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/pelletier/go-toml/v2"

	"trivet/format/textfile"
	"trivet/internal/base/tomlflag"
)

// ReadFile applies the settings in a node.toml. A missing file is not an error.
func (s *Settings) ReadFile(path string) error {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || path == "" {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read settings: %w", err)
	}
	return s.Read(data, path)
}

// Read applies the settings in data, the contents of a node.toml. path is used only in errors.
func (s *Settings) Read(data []byte, path string) error {
	data, err := textfile.DecodeSecret(data)
	if err != nil {
		return fmt.Errorf("read settings %s: %w", path, err)
	}
	values, err := parseFile(data)
	if err != nil {
		return fmt.Errorf("read settings %s: %w", path, err)
	}

	s.readMarks(data)
	for _, k := range s.Keys() {
		if value, ok := values[k.Name]; ok {
			if err := k.Value.Set(tomlflag.Format(value)); err != nil {
				return fmt.Errorf("read settings %s: %s: %w", path, k.Name, err)
			}
			delete(values, k.Name)
		}
	}
	if len(values) > 0 {
		name := slices.Min(slices.Collect(maps.Keys(values)))
		return fmt.Errorf("read settings %s: unknown key %q; the closest is %q, "+
			"and 'trivet help node.toml' lists them", path, name, s.closestKey(name))
	}
	return nil
}

func parseFile(data []byte) (values map[string]any, err error) {
	if err := toml.Unmarshal(data, &values); err != nil {
		return nil, errors.New(tomlflag.Describe(err, data))
	}
	return values, nil
}

func (s *Settings) closestKey(name string) string {
	distance := func(k Key) int {
		return levenshtein.ComputeDistance(strings.ToLower(name), k.Name)
	}
	return slices.MinFunc(s.Keys(), func(a, b Key) int { return distance(a) - distance(b) }).Name
}

// File returns a node.toml with the listeners, and all settings that differ from the defaults. It always has the
// heartbeat, which must be the same on all nodes, whatever their release's default is.
func (s Settings) File() ([]byte, error) {
	if err := s.revertToPrepared(); err != nil {
		return nil, err
	}

	standard := Default()
	values := map[string]any{KeyListen: map[string]string(s.Listen), "heartbeat": s.Heartbeat.String()}
	for i, k := range standard.Keys() {
		mine := s.Keys()[i]
		if k.Name != KeyListen && (mine.given() || mine.Value.String() != k.Value.String()) {
			values[k.Name] = mine.Value.String()
		}
	}
	body, err := toml.Marshal(values)
	return append([]byte("# This node's own settings. 'trivet help node.toml' lists all keys; "+
		"each is also a flag.\n"), s.withMarks(body)...), err
}
