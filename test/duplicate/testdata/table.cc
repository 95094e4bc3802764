// Writes a table file as pegasus-spark does, from sorted lines "KEY VALUE" in hex on standard input.
// The value - makes a delete.
#include <rocksdb/sst_file_writer.h>

#include <iostream>

static void Check(const rocksdb::Status& s) {
  if (!s.ok()) {
    std::cerr << s.ToString() << std::endl;
    exit(1);
  }
}

static std::string Unhex(const std::string& text) {
  std::string out;
  rocksdb::Slice(text).DecodeHex(&out);
  return out;
}

int main(int, char** argv) {
  std::ios::sync_with_stdio(false);
  rocksdb::SstFileWriter w{rocksdb::EnvOptions(), rocksdb::Options()};
  Check(w.Open(argv[1]));
  for (std::string key, value; std::cin >> key >> value;) {
    Check(value == "-" ? w.Delete(Unhex(key)) : w.Put(Unhex(key), Unhex(value)));
  }
  Check(w.Finish());
}
