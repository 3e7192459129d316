package viewcodec

import (
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/view"
)

// EncodeStore returns the message for a voter's store, or nil for the zero Store.
func EncodeStore(s view.Store) *conchv1.Store {
	if s == (view.Store{}) {
		return nil
	}
	return &conchv1.Store{Used: s.Used, Limit: s.Limit, Blank: s.Blank, Failing: s.Failing, DiskLow: s.DiskLow, Warning: s.Warning, WarningKind: string(s.WarningKind)}
}

// DecodeStore is the inverse of EncodeStore.
func DecodeStore(s *conchv1.Store) view.Store {
	return view.Store{
		Used: s.GetUsed(), Limit: s.GetLimit(), Blank: s.GetBlank(), Failing: s.GetFailing(), DiskLow: s.GetDiskLow(),
		Warning: s.GetWarning(), WarningKind: view.ProblemKind(s.GetWarningKind()),
	}
}
