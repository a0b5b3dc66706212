package routine

import (
	"slices"
	"strings"

	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

// Yields reports whether a user's type may take the name of a built-in one, or of its element.
// Earlier releases left those names free.
func Yields(t types.Type) bool {
	if t.IsArray() {
		t = t.Element()
	}
	return t.Is(types.Bit, types.Varbit, types.Hstore)
}

// Builtin returns the built-in type that a name means, or the zero type.
func Builtin(s *schema.Schema, name string) types.Type {
	t := builtinType(name)
	if Yields(t) && slices.Contains(UserTypes(s), strings.TrimRight(name, "[] ")) {
		return types.Type{}
	}
	return t
}

// ownBit undoes the parser's reading of bit as bit(1), if a user's type has that name.
func ownBit(s *schema.Schema, written string) string {
	if before, after, found := strings.Cut(written, "bit(1)"); found && !strings.HasSuffix(before, "var") &&
		!Builtin(s, "bit").Known() {
		return before + "bit" + after
	}
	return written
}
