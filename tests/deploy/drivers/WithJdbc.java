// Prints what JDBC returns for types, batches, metadata, errors and transactions.
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.List;

class WithJdbc {
  static void print(Object... values) {
    System.out.println(Arrays.deepToString(values));
  }

  static void printRows(ResultSet rows) throws SQLException {
    var columns = rows.getMetaData();
    while (rows.next()) {
      for (int i = 1; i <= columns.getColumnCount(); i++) {
        print(columns.getColumnLabel(i), columns.getColumnTypeName(i), rows.getObject(i));
      }
    }
  }

  public static void main(String[] arguments) throws SQLException {
    try (var db = DriverManager.getConnection("jdbc:sqlite:app.db?foreign_keys=on")) {
      var statement = db.createStatement();
      statement.executeUpdate("CREATE TABLE item (id INTEGER PRIMARY KEY AUTOINCREMENT, value UNIQUE,"
          + " parent INT NOT NULL DEFAULT 1 REFERENCES item (id))");
      var insert = db.prepareStatement("INSERT INTO item (value) VALUES (?)");
      for (Object value : new Object[] {Long.MIN_VALUE, 0.1 + 0.2, "Zoë 📚", "", new byte[] {0, -1}, null}) {
        insert.setObject(1, value);
        print(insert.executeUpdate());
        printRows(statement.executeQuery("SELECT last_insert_rowid()"));
      }
      for (String sql : List.of("UPDATE item SET value = 1", "UPDATE item SET parent = 99", "SELECT * FROM missing")) {
        try {
          statement.execute(sql);
          throw new AssertionError(sql + " should have failed");
        } catch (SQLException error) {
          print(error.getErrorCode(), error.getMessage());
        }
      }

      db.setAutoCommit(false);
      for (int value = 0; value < 3; value++) {
        insert.setInt(1, value);
        insert.addBatch();
      }
      print(insert.executeBatch());
      printRows(insert.getGeneratedKeys());
      var savepoint = db.setSavepoint();
      print(statement.executeUpdate("DELETE FROM item"));
      db.rollback(savepoint);
      db.commit();
      print(statement.executeUpdate("UPDATE item SET parent = 2"));
      db.rollback();
      db.setAutoCommit(true);

      var rows = statement.executeQuery("SELECT * FROM item");
      var columns = rows.getMetaData();
      print(columns.getTableName(1), columns.isAutoIncrement(1), columns.isNullable(3));
      printRows(rows);
      var schema = db.getMetaData();
      printRows(schema.getTables(null, null, "%", null));
      printRows(schema.getColumns(null, null, "item", "%"));
      printRows(schema.getImportedKeys(null, null, "item"));
      printRows(schema.getIndexInfo(null, null, "item", false, false));
      print(db.isValid(1));
    }
  }
}
