// Package browser drives the page in headless Chromium. It is a module of its own, so that
// nobody else needs what it is made of.
//
//	go test .                            all tests; skipped where there is no Chromium
//	go test . -run Pictures -artifacts   keep pictures of the page, to look at
package browser
