package cmd

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"

	"github.com/pelletier/go-toml/v2"

	"trivet/format/textfile"
	"trivet/internal/feature/encryption"
	"trivet/node/config"
	"trivet/node/datadir"
)

// saveSource makes node.toml name a source of the master key, or none. It keeps the file's comments,
// and follows a symbolic link.
func saveSource(dir datadir.Dir, source encryption.Source) error {
	path, err := filepath.EvalSymlinks(dir.SettingsFile())
	if err != nil {
		return err
	}
	text, err := textfile.ReadFile(path)
	if err != nil || names(text, source) {
		return err
	}
	if text, err = withSource(text, source); err == nil {
		err = datadir.WriteFile(path, text)
	}
	if err != nil {
		return fmt.Errorf("the key has changed, but %s has not: %w; correct %s and %s there", path, err,
			encryption.KeyFileSetting, encryption.KeyCommandSetting)
	}
	return nil
}

// names reports whether the text of a node.toml is valid and has exactly that source.
func names(text []byte, source encryption.Source) bool {
	s := config.Default()
	return s.Read(text, "") == nil && sourceIn(s) == source
}

var sourceLine = regexp.MustCompile(`(?m)^[ \t]*["']?encryption-key-(file|command)["']?[ \t]*=.*\n?`)

// withSource replaces the lines that name a source. The new one goes first, before any table.
func withSource(text []byte, source encryption.Source) ([]byte, error) {
	line, err := toml.Marshal(struct {
		File    string `toml:"encryption-key-file,omitempty"`
		Command string `toml:"encryption-key-command,omitempty"`
	}(source))
	if err != nil {
		return nil, err
	}
	text = append(line, sourceLine.ReplaceAll(text, nil)...)
	if !names(text, source) {
		return nil, errors.New("its form is too unusual to edit")
	}
	return text, nil
}
