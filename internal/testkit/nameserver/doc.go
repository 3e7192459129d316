// Package nameserver runs a test in Linux namespaces of its own, with name servers that it controls.
package nameserver
