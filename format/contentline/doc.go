// Package contentline implements the syntax shared by iCalendar and vCard (RFC 5545, 3.1; RFC 6350,
// 3.3; RFC 6868). A [Component] is a list of properties and nested components. Order, unknown names
// and the spelling of values survive a round trip. The package is stateless.
package contentline
