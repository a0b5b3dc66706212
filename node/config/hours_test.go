package config

import (
	"slices"
	"testing"
	"time"
)

func TestHours(t *testing.T) {
	for text, want := range map[string][]int{
		"3-5": {3, 4}, "23-1": {0, 23}, "22-24": {22, 23}, "off": nil,
	} {
		var h Hours
		var got []int
		err := h.Set(text)
		for hour := range 24 {
			if h.Contain(time.Date(2026, 1, 1, hour, 30, 0, 0, time.UTC)) {
				got = append(got, hour)
			}
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "3", "3-3", "3-25", "-1-4", "3-5pm", "24-1"} {
		if new(Hours).Set(text) == nil {
			t.Errorf("%q is taken", text)
		}
	}
}
