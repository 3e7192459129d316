// Package archtest tests the rules of the repository that no linter knows: tests do not sleep,
// and the documents agree with the code and with each other. The rules for imports and sizes
// are in .golangci.yml.
package archtest
