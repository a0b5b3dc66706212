package native

import (
	"bytes"
	"fmt"
	"time"
)

// Args are the arguments of a call. One that is missing or of another type reads as zero.
type Args []any

func argument[T any](args Args, i int) (value T) {
	if i < len(args) {
		value, _ = args[i].(T)
	}
	return value
}

// String returns a string argument.
func (a Args) String(i int) string { return argument[string](a, i) }

// Int returns a number argument.
func (a Args) Int(i int) int { return int(argument[float64](a, i)) }

// Bool returns a boolean argument.
func (a Args) Bool(i int) bool { return argument[bool](a, i) }

// Bytes returns the memory of a typed array, or a string in UTF-8.
func (a Args) Bytes(i int) []byte {
	if text := a.String(i); text != "" {
		return []byte(text)
	}
	return argument[[]byte](a, i)
}

var started = time.Now()

var functions = map[string]func(Args) (any, error){
	"now":         func(Args) (any, error) { return int(time.Since(started).Milliseconds()), nil },
	"encode":      func(a Args) (any, error) { return a.Bytes(0), nil },
	"encoding":    encodingName,
	"decode":      decode,
	"latin1":      fromLatin1,
	"search":      search,
	"compare":     func(a Args) (any, error) { return bytes.Compare(a.Bytes(0), a.Bytes(1)), nil },
	"compress":    compress,
	"crc32":       checksum,
	"parseURL":    parseURL,
	"setURL":      setURL,
	"unescape":    unescape,
	"parseForm":   parseForm,
	"parseMail":   parseMail,
	"random":      random,
	"digest":      hashing(digest),
	"HMAC":        hashing(mac),
	"PBKDF2":      hashing(stretch),
	"HKDF":        hashing(expand),
	"AES-GCM":     withAES(gcm),
	"AES-CBC":     withAES(cbc),
	"AES-CTR":     withAES(ctr),
	"AES-KW":      withAES(keyWrap),
	"RSA-OAEP":    hashing(oaep),
	"ECDH":        agree,
	"equal":       equal,
	"importKey":   importKey,
	"exportKey":   exportKey,
	"generateKey": generateKey,
	"sign":        hashing(sign),
	"verify":      hashing(verify),
}

// Call calls a function that needs no [Budget] by its name.
func Call(name string, args Args) (any, error) {
	if f := functions[name]; f != nil {
		return f(args)
	}
	return nil, fmt.Errorf("no native function %q", name)
}
