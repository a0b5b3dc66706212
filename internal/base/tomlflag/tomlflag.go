// Package tomlflag converts the values of a TOML file for the flags that its keys stand for.
package tomlflag

import (
	"fmt"
	"strings"
)

// Format returns a decoded value in the syntax of a flag: an array as A,B and a table as K=A,L=B.
func Format(value any) string {
	var items []string

	switch value := value.(type) {
	case []any:
		for _, item := range value {
			items = append(items, fmt.Sprint(item))
		}
	case map[string]any:
		for key, item := range value {
			items = append(items, key+"="+fmt.Sprint(item))
		}
	default:
		return fmt.Sprint(value)
	}
	return strings.Join(items, ",")
}
