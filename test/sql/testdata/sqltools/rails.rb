# A small application of Active Record. The connection is in PG* variables.
require "active_record"

ActiveRecord::Base.establish_connection(adapter: "postgresql", database: ENV["PGDATABASE"])
ActiveRecord::Migration.verbose = false

class First < ActiveRecord::Migration[6.1]
  def change
    create_table(:people) { |t| t.string :name, index: { unique: true }; t.timestamps }
    create_table(:sales) { |t| t.references :person, foreign_key: true; t.decimal :price; t.jsonb :doc }
  end
end

class Second < ActiveRecord::Migration[6.1]
  def change
    change_column :sales, :price, :decimal, precision: 8, scale: 2, null: false, default: 0
    add_column :people, :ok, :boolean, default: true, comment: "Checked"
    rename_column :people, :name, :title
    create_table :drafts
    rename_table :drafts, :notes
  end
end

class Person < ActiveRecord::Base; has_many :sales; end
class Sale < ActiveRecord::Base; end

def migrate(*steps)
  migrations = steps.each_with_index.map { |step, i| step.new(step.name, i + 1) }
  ActiveRecord::Migrator.new(:up, migrations, ActiveRecord::SchemaMigration).migrate
  [Person, Sale].each(&:reset_column_information)
end

at = Time.utc(2026, 3, 1, 10)
migrate First
Person.create!(name: "Ann", created_at: at).sales.create!([{ price: 0.104 }, { price: 0.2 }])
migrate First, Second
ann = Person.find_by!(created_at: at..at + 60, ok: true)
ann.with_lock { ann.update!(title: "Dr") }
raise ann.sales.inspect unless ann.sales.sum(:price) == BigDecimal("0.3")
schema = ActiveRecord::SchemaDumper.dump(ActiveRecord::Base.connection, StringIO.new).string
['add_foreign_key "sales", "people"', 'default: true, comment: "Checked"', "index_people_on_title"]
  .each { |line| raise schema unless schema.include?(line) }
