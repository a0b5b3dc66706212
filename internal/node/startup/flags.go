package startup

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/spf13/pflag"

	"trivet/format/textfile"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/tomlflag"
	"trivet/internal/feature/encryption"
	"trivet/node/config"
)

// ConfigFlag names the flag of a TOML file with further flags.
const ConfigFlag = "config"

// commandLineOnly lists the flags that take effect before Fill runs.
var commandLineOnly = []string{"data", "json", "help"}

// Fill sets the flags that the command line omits from the environment, or else from --config.
// An empty variable counts as unset, because compose files pass on unset ones like that.
func Fill(flags *pflag.FlagSet) error {
	if err := fillFromVariables(flags); err != nil {
		return err
	}

	path, _ := flags.GetString(ConfigFlag)
	return fillFromConfig(flags, path, true)
}

// FillSettings is like [Fill] for another command than start. It sets only the flags that are node settings.
func FillSettings(flags *pflag.FlagSet) error {
	keyFlags := []string{encryption.KeyFileSetting, encryption.KeyCommandSetting}
	hasKey := slices.ContainsFunc(keyFlags, flags.Changed) // either replaces both

	settings := pflag.NewFlagSet("", pflag.ContinueOnError)
	for _, k := range new(config.Settings).Keys() {
		if flag := flags.Lookup(k.Name); flag != nil && !(hasKey && slices.Contains(keyFlags, k.Name)) {
			settings.AddFlag(flag)
		}
	}

	if err := fillFromVariables(settings); err != nil {
		return err
	}
	return fillFromConfig(settings, os.Getenv(config.VariablePrefix+strings.ToUpper(ConfigFlag)), false)
}

func fillFromVariables(flags *pflag.FlagSet) error {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		flag := flagOfVariable(flags, name)
		if flag == nil || flag.Changed || value == "" {
			continue
		}

		if err := flags.Set(flag.Name, value); err != nil {
			return config.Usagef("%s: %w", name, err)
		}
		config.NoteVariable(flag)
	}
	return nil
}

// fillFromConfig reads the file at path, if there is one. Only if strict is set must each key be a flag.
func fillFromConfig(flags *pflag.FlagSet, path string, strict bool) error {
	if path == "" {
		return nil
	}
	if err := fillFromFile(flags, path, strict); err != nil {
		return config.Usagef("config %s: %w", path, err)
	}
	return nil
}

// flagOfVariable returns the flag that a variable sets, or nil.
func flagOfVariable(flags *pflag.FlagSet, variable string) *pflag.Flag {
	name, ours := strings.CutPrefix(variable, config.VariablePrefix)
	name = strings.ReplaceAll(strings.ToLower(name), "_", "-")
	if !ours || slices.Contains(commandLineOnly, name) {
		return nil
	}
	return flags.Lookup(name)
}

func fillFromFile(flags *pflag.FlagSet, path string, strict bool) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}

	if text, err = textfile.DecodeSecret(text); err != nil {
		return err
	}

	var values map[string]any
	err = toml.Unmarshal(text, &values)
	if syntax, is := errors.AsType[*toml.DecodeError](err); is {
		line, _ := syntax.Position()
		return fmt.Errorf("line %d: %s", line, tomlflag.Describe(err, text))
	}
	if err != nil {
		return err
	}

	for _, key := range slices.Sorted(maps.Keys(values)) {
		unknown := flags.Lookup(key) == nil || key == ConfigFlag || slices.Contains(commandLineOnly, key)
		if unknown && strict {
			return fmt.Errorf("%q is not a key of this file; see 'trivet start --help'", key)
		}
		if unknown || flags.Changed(key) {
			continue
		}

		if err := flags.Set(key, tomlflag.Format(values[key])); err != nil {
			return err
		}
	}
	return nil
}

// otherVariables matches those that are read elsewhere, and those that Kubernetes sets for a service.
var otherVariables = lazyregexp.New(`^TRIVET_(DATA|REQUIRE_VOLUME|FAILPOINT|CLOCK_FILE)$|_SERVICE_HOST$|_PORT(_|$)`)

// UnknownVariables returns the names in an environment that look like Trivet's, but have no effect.
func UnknownVariables(flags *pflag.FlagSet, environment []string) (names []string) {
	for _, entry := range environment {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, config.VariablePrefix) && flagOfVariable(flags, name) == nil && !otherVariables.MatchString(name) {
			names = append(names, name)
		}
	}
	return names
}
