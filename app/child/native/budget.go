package native

import (
	"errors"
	"fmt"
)

// Budget bounds the functions whose cost does not follow from the size of their arguments.
type Budget struct {
	Memory      int64       // the bytes that one call may use
	Interrupted func() bool // reports whether the event is over its limits
}

var errInterrupted = errors.New("interrupted")

var costly = map[string]func(Budget, Args) (any, error){
	"bcrypt":     bcryptKey,
	"scrypt":     scryptKey,
	"argon2":     argon2Key,
	"decompress": decompress,
}

// Call calls any function of the package by its name.
func (b Budget) Call(name string, args Args) (any, error) {
	if f := costly[name]; f != nil {
		return f(b, args)
	}
	return Call(name, args)
}

func (b Budget) check(what string, bytes float64) error {
	if bytes > float64(b.Memory) {
		return fmt.Errorf("%s needs more than the limit memory=%dMiB allows", what, b.Memory>>20)
	}
	return nil
}
