package web

import (
	"maps"
	"strings"
	"testing"
)

func TestSingleNodeVariantsFitTheirTexts(t *testing.T) {
	texts := catalogues()[english].Texts
	for key, text := range texts {
		base, isVariant := strings.CutPrefix(key, singlePrefix)
		fits := len(verbs(text)) == 0 || maps.Equal(verbs(text), verbs(texts[base]))
		if isVariant && (texts[base] == "" || !fits) {
			t.Errorf("%s replaces no text with these arguments", key)
		}
	}
}
