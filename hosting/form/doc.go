// Package form turns a visitor's form submission into a database row and a mail.
//
// A form's columns come from the site's own pages at deployment, so a visitor cannot add one.
// Submitted data is used only as bound values or as the encoded body of a mail; one validated
// address becomes Reply-To. The package writes to the SQL session that it is given and does not
// send mail itself.
package form
