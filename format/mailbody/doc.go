// Package mailbody decodes formats inside a MIME body: format=flowed paragraphs, uuencoded files
// and Outlook's winmail.dat. Its functions are pure, and their output is at most a small multiple
// of their input.
package mailbody
