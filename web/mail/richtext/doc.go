// Package richtext handles the formatted text that users write: HTML with few elements and no style
// sheets, which is safe to embed in the editor and looks the same in all mail programs.
//
// [Tidy] reduces typed, pasted or quoted HTML to that subset. [Plain] returns its plain text
// alternative, and [Document] the HTML that is sent. [Editable] and [Linkify] convert plain text to
// HTML. None of them does I/O.
package richtext
