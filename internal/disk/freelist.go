package disk

import (
	"math"
	"os"
)

const freelistFlag = 0x10

// writeFreelist stores the list of the pages that are not in use, as bbolt would without
// NoFreelistSync. Without one, bbolt reads the whole tree again when it opens the file, and keeps a
// map of all pages meanwhile. Its first transaction discards the list. On a full disk,
// writeFreelist leaves the tree unchanged.
//
// The list is written after the last page, and is durable before the meta page refers to it. The
// meta page changes within one sector. So a crash leaves a valid file, with or without the list.
func writeFreelist(f *os.File, m metaPage, used pageSet) error {
	list := encodeFreelist(m, used)
	_, err := f.WriteAt(list, m.length())
	if err == nil {
		err = syncData(f)
	}
	if lacksSpace(err) {
		return nil
	} else if err != nil {
		return err
	}
	meta, at := make([]byte, metaLength), int64(m.transaction%2)*int64(m.pageSize)
	if _, err := f.ReadAt(meta, at); err != nil {
		return err
	}
	body := meta[pageHeader:]
	native.PutUint64(body[32:], m.pages)
	native.PutUint64(body[40:], m.pages+uint64(len(list)/m.pageSize))
	native.PutUint64(body[56:], metaChecksum(body))
	if _, err := f.WriteAt(meta, at); !lacksSpace(err) {
		return err
	}
	return nil
}

// encodeFreelist returns the pages of the list. It always uses the form for long lists, in which
// the header has the highest count, and the real count precedes the IDs.
func encodeFreelist(m metaPage, used pageSet) []byte {
	count := int(m.pages) - used.count()
	pages := (pageHeader + 8*(1+count) + m.pageSize - 1) / m.pageSize
	list := native.AppendUint64(make([]byte, 0, pages*m.pageSize), m.pages)
	list = native.AppendUint16(native.AppendUint16(list, freelistFlag), math.MaxUint16)
	list = native.AppendUint64(native.AppendUint32(list, uint32(pages-1)), uint64(count))
	for id := range m.pages {
		if !used.has(id) {
			list = native.AppendUint64(list, id)
		}
	}
	return list[:cap(list)]
}
