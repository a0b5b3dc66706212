package pgfunc

import (
	"encoding/base64"
	"fmt"
	"strconv"

	//lint:ignore SA1019 package bcrypt cannot hash with a given salt, which crypt() must
	"golang.org/x/crypto/blowfish"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
)

// passwords are the password functions of the extension pgcrypto, for the algorithm bf (bcrypt).
var passwords = []entry{
	inline("gen_salt(text, int4=6) text", "pg_salt_text_int4_bytea($1, $2, randomblob(16))"),
	define(":salt(text, int4, bytea) text", func(a Args) any {
		if a.text(0) != "bf" {
			pgsql.Abort(errAlgorithm)
		}
		return fmt.Sprintf("$2a$%02d$%s", checkedCost(a.int(1)),
			bcryptEncoding.EncodeToString([]byte(a.text(2))))
	}),
	define("crypt(text, text) text", func(a Args) any { return bcrypt(a.text(0), a.text(1)) }),
}

var (
	errAlgorithm   = pgsql.Unsupported("a password hash other than bcrypt", "use gen_salt('bf')")
	bcryptSetting  = lazyregexp.New(`^(\$2a\$(\d\d)\$)([./A-Za-z0-9]{22})`)
	bcryptEncoding = base64.NewEncoding(
		"./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").
		WithPadding(base64.NoPadding)
)

// maxCost keeps a call, which cannot be interrupted, under a second.
const maxCost = 13

func checkedCost(cost int) int {
	if cost < 4 || cost > maxCost {
		fail("22023", "the cost of a bcrypt hash must be between 4 and %d", maxCost)
	}
	return cost
}

// bcrypt hashes a password with the cost and salt that a setting begins with. Go's package bcrypt
// takes no salt.
func bcrypt(password, setting string) string {
	parts := bcryptSetting.FindStringSubmatch(setting)
	if parts == nil {
		pgsql.Abort(errAlgorithm)
	}
	cost := checkedCost(pgsql.Must(strconv.Atoi(parts[2])))
	key, salt := append([]byte(password), 0), pgsql.Must(bcryptEncoding.DecodeString(parts[3]))
	cipher := pgsql.Must(blowfish.NewSaltedCipher(key, salt))
	for range 1 << cost {
		blowfish.ExpandKey(key, cipher)
		blowfish.ExpandKey(salt, cipher)
	}
	hash := []byte("OrpheanBeholderScryDoubt")
	for i := range 64 * len(hash) / blowfish.BlockSize {
		block := hash[i*blowfish.BlockSize%len(hash):]
		cipher.Encrypt(block, block)
	}
	return parts[1] + bcryptEncoding.EncodeToString(salt) +
		bcryptEncoding.EncodeToString(hash[:len(hash)-1])
}
