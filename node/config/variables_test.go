package config

import (
	"cmp"
	"maps"
	"slices"
	"testing"

	"github.com/spf13/pflag"
)

func TestListenersEndWithTheirVariable(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	load := AddFlags(flags, Default())
	NoteVariable(flags.Lookup(KeyListen))
	if err := flags.Set(KeyListen, "cluster=:7001,smtp=:2525,sql=:5432"); err != nil {
		t.Fatal(err)
	}

	first, err := load("")
	err = cmp.Or(err, first.MarkVariables(flags, nil))
	saved, fileErr := first.File()
	if err := cmp.Or(err, fileErr); err != nil {
		t.Fatal(err)
	}

	if _, dropped := DropRemovedVariables(saved, flags, nil); dropped != nil {
		t.Errorf("dropped %q while the variable is set", dropped)
	}

	text, dropped := DropRemovedVariables(saved, new(pflag.FlagSet), ListenMap{ListenSMTP: ":25"})
	later, want := Default(), ListenMap{ListenCluster: ":7001", ListenSMTP: ":25"}
	if err := later.Read(text, ""); err != nil || !maps.Equal(later.Listen, want) || !slices.Equal(dropped, []string{KeyListen}) {
		t.Errorf("got %v (%v) and dropped %q, want %v from\n%s", later.Listen, err, dropped, want, text)
	}
}
