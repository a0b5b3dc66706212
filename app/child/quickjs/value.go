package quickjs

import (
	"fmt"
	"unicode/utf8"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

// Value is a JavaScript value that is opaque to Go.
type Value = lib.TJSValue

var undefined = Value{Ftag: lib.EJS_TAG_UNDEFINED}

const wordSize = 8

func (i *Isolate) free(v Value) { lib.XFreeValue(i.tls, i.context, v) }

// toC copies data, and a NUL, into memory that the caller frees.
func toC[T string | []byte](tls *libc.TLS, data T) uintptr {
	p := libc.Xmalloc(tls, lib.Tsize_t(len(data)+1))
	if p == 0 {
		panic(errNoMemory)
	}
	memory := libc.GoBytes(p, len(data)+1)
	memory[copy(memory, data)] = 0
	return p
}

// toGo returns a bool, a float64, a string, or the bytes of a typed array, which are valid until
// JavaScript runs again. Everything else is nil.
func (i *Isolate) toGo(v Value) any {
	switch v.Ftag {
	case lib.EJS_TAG_BOOL:
		return cast[int32](v.Fu) != 0
	case lib.EJS_TAG_INT:
		return float64(cast[int32](v.Fu))
	case lib.EJS_TAG_FLOAT64:
		return cast[float64](v.Fu)
	case lib.EJS_TAG_STRING, lib.EJS_TAG_STRING_ROPE:
		return i.text(v)
	case lib.EJS_TAG_OBJECT:
		return i.bytes(v)
	}
	return nil
}

// text returns a value as UTF-8, with U+FFFD for lone surrogates.
func (i *Isolate) text(v Value) string {
	size := i.tls.Alloc(wordSize)
	defer i.tls.Free(wordSize)
	p := lib.XJS_ToCStringLen2(i.tls, i.context, size, v, 0)
	if p == 0 {
		return ""
	}
	defer lib.XJS_FreeCString(i.tls, i.context, p)
	data := libc.GoBytes(p, *cast[*int](size))
	if !utf8.Valid(data) { // safe to modify: the engine copies all but ASCII strings
		for n := 0; n+2 < len(data); n++ {
			if data[n] == 0xed && data[n+1] >= 0xa0 {
				utf8.EncodeRune(data[n:], utf8.RuneError)
			}
		}
	}
	return string(data)
}

func (i *Isolate) bytes(v Value) []byte {
	p := i.tls.Alloc(3 * wordSize)
	defer i.tls.Free(3 * wordSize)
	buffer := lib.XJS_GetTypedArrayBuffer(i.tls, i.context, v, p, p+wordSize, 0)
	if i.check(buffer) != nil {
		return nil
	}
	defer i.free(buffer)
	data := lib.XJS_GetArrayBuffer(i.tls, i.context, p+2*wordSize, buffer)
	view := cast[*struct{ offset, length, total int }](p)
	return libc.GoBytes(data, view.total)[view.offset:min(view.offset+view.length, view.total)]
}

// toJS converts a Go value and returns a new reference. A []byte becomes an ArrayBuffer.
func (i *Isolate) toJS(value any) Value {
	switch v := value.(type) {
	case nil:
		return undefined
	case Value:
		return lib.XDupValue(i.tls, i.context, v)
	case bool:
		return Value{Fu: cast[lib.TJSValueUnion](libc.Bool64(v)), Ftag: lib.EJS_TAG_BOOL}
	case int:
		return i.toJS(float64(v))
	case float64:
		return Value{Fu: cast[lib.TJSValueUnion](v), Ftag: lib.EJS_TAG_FLOAT64}
	case string:
		p := toC(i.tls, v)
		defer libc.Xfree(i.tls, p)
		return lib.XJS_NewStringLen(i.tls, i.context, p, lib.Tsize_t(len(v)))
	case []byte:
		p := toC(i.tls, v)
		defer libc.Xfree(i.tls, p)
		return lib.XJS_NewArrayBufferCopy(i.tls, i.context, p, lib.Tsize_t(len(v)))
	case []any:
		return i.array(v)
	}
	panic(fmt.Sprintf("quickjs: cannot pass a %T", value))
}

func (i *Isolate) array(elements []any) Value {
	array := lib.XJS_NewArray(i.tls, i.context)
	for n := 0; n < len(elements) && array.Ftag != lib.EJS_TAG_EXCEPTION; n++ {
		v := i.toJS(elements[n])
		if v.Ftag == lib.EJS_TAG_EXCEPTION {
			i.free(array)
			return v
		}
		lib.XJS_DefinePropertyValueUint32(i.tls, i.context, array, uint32(n), v, lib.MJS_PROP_C_W_E)
	}
	return array
}
