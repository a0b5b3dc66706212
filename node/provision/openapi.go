package provision

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"trivet/node/control"
)

type object = map[string]any

// OpenAPI returns the API's OpenAPI document.
func OpenAPI() map[string]any {
	paths := object{}
	for _, e := range endpoints {
		paths[e.path()] = object{"post": e.describe()}
	}
	return object{
		"openapi": "3.1.0",
		"info":    object{"title": "Trivet provisioning API", "version": "1"},
		"paths":   paths,
		"components": object{
			"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}},
			"responses": object{"problem": object{"description": "The request failed",
				"content": content("application/problem+json",
					schema(reflect.TypeFor[problem]()))}},
		},
	}
}

func (e endpoint) describe() object {
	request, required := schema(e.in), []string{}
	for _, f := range control.Fields(e.in)[:len(strings.Fields(e.args))] {
		required = append(required, f.Key)
	}
	request["required"], request["additionalProperties"] = required, false
	command := strings.TrimSpace(strings.ReplaceAll(e.name, ".", " ") + " " + e.args)
	return object{
		"operationId": e.name,
		"summary":     e.summary,
		"description": fmt.Sprintf("The same as `trivet %s --json`.", command),
		"security":    []object{{"token": []string{e.role}}},
		"parameters":  e.parameters(),
		"requestBody": object{"required": e.args != "", "content": content(mediaJSON, request)},
		"responses": object{
			"200":     object{"description": "Done", "content": content(mediaJSON, schema(e.out))},
			"default": object{"$ref": "#/components/responses/problem"},
		},
	}
}

const mediaJSON = "application/json"

func content(media string, schema object) object { return object{media: object{"schema": schema}} }

// schema returns the JSON Schema of t as encoding/json encodes it.
func schema(t reflect.Type) object {
	switch t {
	case reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case reflect.TypeFor[[]byte]():
		return object{"type": "string", "contentEncoding": "base64"}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return schema(t.Elem())
	case reflect.Slice:
		return object{"type": "array", "items": schema(t.Elem())}
	case reflect.String:
		return object{"type": "string"}
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Int, reflect.Int64:
		return object{"type": "integer", "format": "int64"}
	}
	properties := object{}
	for _, f := range control.Fields(t) {
		property := schema(f.Type)
		if help := f.Tag.Get("help"); help != "" {
			property["description"] = help
		}
		properties[f.Key] = property
	}
	return object{"type": "object", "properties": properties}
}
