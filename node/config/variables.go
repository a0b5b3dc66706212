package config

import (
	"bytes"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"trivet/internal/base/tomlflag"
	"trivet/internal/feature/encryption"
)

// This file marks the lines of node.toml that came from variables, so that a later start can drop them:
//
//	monitor = 'on' # while TRIVET_MONITOR is set
//
// The mark is a comment, because earlier releases refuse an unknown key.

// VariablePrefix begins the names of the variables that set flags.
const VariablePrefix = "TRIVET_"

// lastingKeys are the node's identity and the source of its key. They are never marked.
var lastingKeys = []string{KeyNode, "hostname", "cluster-address", encryption.KeyFileSetting, encryption.KeyCommandSetting}

var (
	markedLine = regexp.MustCompile(`(?m)^[ \t]*[\w-]+[ \t]*=.*# while TRIVET_(\w+) is set[ \t\r]*$\n?`)
	listenLine = regexp.MustCompile(`(?m)^[ \t]*\[[ \t]*listen[ \t]*\].*\n?`)
)

const variableAnnotation = "variable"

// NoteVariable records that a flag has its value from a variable.
func NoteVariable(flag *pflag.Flag) {
	flag.Annotations = maps.Collect(maps.All(flag.Annotations))
	flag.Annotations[variableAnnotation] = []string{flag.Name}
}

func isFromVariable(flag *pflag.Flag) bool {
	return flag != nil && flag.Annotations[variableAnnotation] != nil
}

// MarkVariables makes [Settings.File] mark the settings that flags have from variables. prepared is the text of
// a node.toml that the operator has written: its values are saved instead, since the variables only override them.
func (s *Settings) MarkVariables(flags *pflag.FlagSet, prepared []byte) error {
	values, err := parseFile(prepared)
	if err != nil {
		return err
	}

	s.fromVariables = map[string]any{}
	for _, k := range s.Keys() {
		if isFromVariable(flags.Lookup(k.Name)) && !slices.Contains(lastingKeys, k.Name) {
			s.fromVariables[k.Name] = values[k.Name]
		}
	}
	return nil
}

func (s Settings) isMarked(key string) bool {
	prepared, found := s.fromVariables[key]
	return found && prepared == nil
}

// revertToPrepared gives the settings that variables override the values of the prepared file.
func (s *Settings) revertToPrepared() error {
	cluster := s.Listen[ListenCluster]
	for _, k := range s.Keys() {
		if prepared := s.fromVariables[k.Name]; prepared != nil {
			if err := k.Value.Set(tomlflag.Format(prepared)); err != nil {
				return err
			}
		}
	}

	if s.Listen = maps.Clone(s.Listen); cluster != "" {
		s.Listen[ListenCluster] = cluster
	}
	return nil
}

// readMarks keeps the marks of a file that is saved again, as in a restore.
func (s *Settings) readMarks(text []byte) {
	if !markedLine.Match(text) {
		return
	}

	s.fromVariables = map[string]any{}
	for _, line := range markedLine.FindAll(text, -1) {
		s.fromVariables[markedKey(line)] = nil
	}
}

func markedKey(line []byte) string {
	return strings.ReplaceAll(strings.ToLower(string(markedLine.FindSubmatch(line)[1])), "_", "-")
}

func markOf(key string) string {
	return " # while " + VariablePrefix + strings.ReplaceAll(strings.ToUpper(key), "-", "_") + " is set"
}

// withMarks adds the marks to a text that [Settings.File] has made. The cluster's listener stays, like the identity.
func (s Settings) withMarks(text []byte) (marked []byte) {
	inListen := false
	for line := range strings.Lines(string(text)) {
		key, _, assigns := strings.Cut(line, " = ")
		if inListen = inListen || listenLine.MatchString(line); inListen && key != ListenCluster {
			key = KeyListen
		}

		if assigns && s.isMarked(key) {
			line = strings.TrimSuffix(line, "\n") + markOf(key) + "\n"
		}
		marked = append(marked, line...)
	}
	return marked
}

// DropRemovedVariables returns the text of a node.toml without the marked settings whose variables flags lack, and
// the keys of these. listen takes the place of dropped listeners.
func DropRemovedVariables(text []byte, flags *pflag.FlagSet, listen ListenMap) (_ []byte, dropped []string) {
	text = markedLine.ReplaceAllFunc(text, func(line []byte) []byte {
		key := markedKey(line)
		if isFromVariable(flags.Lookup(key)) {
			return line
		}
		dropped = append(dropped, key)
		return nil
	})

	if slices.Contains(dropped, KeyListen) {
		text = withListeners(text, listen)
	}
	return text, slices.Compact(dropped)
}

// withListeners adds the listeners that the table of a node.toml lacks.
func withListeners(text []byte, listen ListenMap) []byte {
	values, _ := parseFile(text) // the caller reads the result, and reports its errors
	present, _ := values[KeyListen].(map[string]any)

	return listenLine.ReplaceAllFunc(text, func(header []byte) []byte {
		table := slices.Concat(bytes.TrimSuffix(header, []byte("\n")), []byte("\n"))
		for _, name := range slices.Sorted(maps.Keys(listen)) {
			if present[name] == nil {
				table = fmt.Appendf(table, "%s = %q\n", name, listen[name])
			}
		}
		return table
	})
}
