package records

import conchv1 "github.com/conchlock/conch/proto/conch/v1"

// EncodeSaved returns memos as the service has them.
func EncodeSaved(memos []Saved) (list []*conchv1.SavedMemo) {
	for _, s := range memos {
		list = append(list, &conchv1.SavedMemo{Lock: s.Lock, Memo: []byte(s.Text)})
	}
	return list
}

// DecodeSaved is the inverse of EncodeSaved.
func DecodeSaved(list []*conchv1.SavedMemo) (memos []Saved) {
	for _, s := range list {
		memos = append(memos, Saved{Lock: s.GetLock(), Text: string(s.GetMemo())})
	}
	return memos
}
