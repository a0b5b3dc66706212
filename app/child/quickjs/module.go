package quickjs

import (
	"errors"
	"fmt"

	"modernc.org/libc"
	lib "modernc.org/libquickjs"
)

func (i *Isolate) compile(name string, source []byte) Value {
	return i.eval(name, source, lib.MJS_EVAL_TYPE_MODULE|lib.MJS_EVAL_FLAG_COMPILE_ONLY)
}

// RunScript runs code that is not a module, and so is not strict unless it says so.
func (i *Isolate) RunScript(name string, source []byte) error {
	result := i.eval(name, source, lib.MJS_EVAL_TYPE_GLOBAL)
	defer i.free(result)
	return i.check(result)
}

func (i *Isolate) eval(name string, source []byte, flags int32) Value {
	file, text := toC(i.tls, name), toC(i.tls, source)
	defer libc.Xfree(i.tls, file)
	defer libc.Xfree(i.tls, text)
	return lib.XJS_Eval(i.tls, i.context, text, lib.Tsize_t(len(source)), file, flags)
}

func onImport(_ *libc.TLS, _, specifier, _ uintptr) uintptr {
	name := libc.GoString(specifier)
	source, err := isolate.loader(name)
	if err != nil {
		isolate.throw(err)
		return 0
	}
	compiled := isolate.compile(name, source)
	if compiled.Ftag == lib.EJS_TAG_EXCEPTION {
		return 0
	}
	defer isolate.free(compiled) // the context keeps the module
	return cast[uintptr](compiled.Fu)
}

// SetLoader sets the function that returns the source of a module at its first import.
func (i *Isolate) SetLoader(loader func(name string) ([]byte, error)) {
	i.loader = loader
	lib.XJS_SetModuleLoaderFunc(i.tls, i.runtime, 0, cast[uintptr](onImport), 0)
}

// Import returns the exports of a module that has no top-level await.
func (i *Isolate) Import(name string) (Value, error) {
	importer, err := i.Evaluate("<import>", fmt.Appendf(nil, "export * as all from %q", name))
	if err != nil {
		return undefined, err
	}
	if lib.XJS_PromiseState(i.tls, i.context, importer.Evaluated) == lib.EJS_PROMISE_REJECTED {
		return undefined, errors.New(i.text(lib.XJS_PromiseResult(i.tls, i.context, importer.Evaluated)))
	}
	return i.Property(importer.Exports, "all"), nil
}

// Text calls a JavaScript function with a string and returns its result as a string.
func (i *Isolate) Text(function Value, argument string) (string, error) {
	result, err := i.call(function, argument)
	if err != nil {
		return "", err
	}
	defer i.free(result)
	return i.text(result), nil
}
