// Encodes numbers and strings in the format that Go's cursor.Cursor decodes.
#ifndef ARION_ROCKS_ENCODE_H
#define ARION_ROCKS_ENCODE_H

#include <rocksdb/slice.h>

#include <cstdint>
#include <string>

namespace arion {

struct Encoder {
  std::string out;

  void Number(uint64_t n) {
    for (; n >= 0x80; n >>= 7) out.push_back(static_cast<char>(n | 0x80));
    out.push_back(static_cast<char>(n));
  }

  void Text(const rocksdb::Slice& s) {
    Number(s.size());
    out.append(s.data(), s.size());
  }
};

}  // namespace arion

#endif
