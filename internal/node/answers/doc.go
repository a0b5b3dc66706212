// Package answers compares what two releases answer to the stored views and saved queries. It asks over
// PostgreSQL's protocol, which every release speaks, and keeps no rows and no error texts, which can quote values.
package answers
