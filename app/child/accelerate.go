package child

import (
	"regexp"
	"strings"
)

// passwordHashes describes the core functions of bcryptjs and @noble/hashes by their name, their
// parameters and a pattern for the start of their body. The names are those in js/crypto/libraries.js.
var passwordHashes = []struct{ name, parameters, body string }{
	{"_crypt", "b, salt, rounds, callback, progressCallback", `\s*var cdata\S* = C_ORIG`},
	{"scrypt", "password, salt, opts", `\s*const \{[^}]*blockSize32[^}]*\} = scryptInit`},
	{"pbkdf2", "hash, password, salt, opts", `\s*const \{[^}]*DK[^}]*\} = pbkdf2Init`},
	{"argon2", "type, password, salt, opts", `(?:[^;]*;)?[^;]* = argon2Init`},
}

// accelerate makes the password hashes of well-known libraries try the native implementation
// first; interpreted, they take seconds. It edits the code instead of replacing the packages,
// because frameworks inline packages in their builds. It adds no lines, so source maps stay valid.
func accelerate(code []byte) []byte {
	const suffix = `[$\d]*` // bundlers append numbers to names that collide
	for _, h := range passwordHashes {
		parameters := strings.ReplaceAll(h.parameters, ",", suffix+",") + suffix
		function := regexp.MustCompile(
			`(function ` + h.name + `(?:Async)?` + suffix + `\((` + parameters + `)\) \{)(` + h.body + `)`)
		if function.Match(code) {
			code = function.ReplaceAll(code, []byte(`${1} const __native = __trivetHashes.`+h.name+
				`(${2}); if (__native) return __native.result;${3}`))
		}
	}
	return code
}

// callsScrypt reports whether a program has a call of a function named like scrypt.
func callsScrypt(code []byte) bool {
	return regexp.MustCompile(`scrypt(Sync|Async)?[$\d]*\)?\(`).Match(code)
}
