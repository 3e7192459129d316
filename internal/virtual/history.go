package virtual

import (
	"slices"
	"sync"
)

// files keeps a peer's history of holds on its disk. It implements holdlog.Files. The zero value is empty.
type files struct {
	mu     sync.Mutex
	byName map[string][]byte
}

func (f *files) Read(name string) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clip(f.byName[name]), nil
}

func (f *files) Size(name string) (int, error) {
	text, err := f.Read(name)
	return len(text), err
}

func (f *files) Append(name string, text []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byName == nil {
		f.byName = make(map[string][]byte)
	}
	f.byName[name] = append(f.byName[name], text...)
	return nil
}

func (f *files) Rename(from, to string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.byName[to] = f.byName[from]
	delete(f.byName, from)
	return nil
}

func (f *files) Remove(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.byName, name)
	return nil
}
